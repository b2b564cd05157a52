// What the errors of a directory mean. The codes are those of RFC 4511.

import { ResultCodeError } from 'ldapts'

/** noSuchObject and invalidDNSyntax. */
export const noEntryCodes: readonly number[] = [32, 34]
/** referral and insufficientAccessRights. */
export const declinedCodes: readonly number[] = [10, 50]
/** sizeLimitExceeded and adminLimitExceeded. */
export const limitCodes: readonly number[] = [4, 11]
/** strongerAuthRequired and confidentialityRequired. */
export const needsTlsCodes: readonly number[] = [8, 13]
/** invalidCredentials, and what servers answer for missing, locked and disabled accounts. */
const refusedBindCodes = [...noEntryCodes, 19, 48, 49, 53]

/** Active Directory answers each of these with invalidCredentials, and has the cause in its text. */
const accountStates: Readonly<Record<string, string>> = {
  530: 'the account may not log in at this time of day',
  531: 'the account may not log in from this machine',
  532: 'the password has expired',
  533: 'the account is disabled',
  701: 'the account has expired',
  773: 'the password has to be changed',
  775: 'the account is locked',
}

export function hasCode(error: unknown, codes: readonly number[]): error is ResultCodeError {
  return error instanceof ResultCodeError && codes.includes(error.code)
}

/** Why a bind was refused; undefined for other errors. The server's text could have the password in it. */
export function refusalOf(error: unknown): string | undefined {
  if (!hasCode(error, refusedBindCodes)) return undefined
  const state = accountStates[/, data (\d+),/.exec(error.message)?.[1] ?? '']
  return state === undefined
    ? 'the directory refuses the name or the password'
    : `the directory says that ${state}`
}
