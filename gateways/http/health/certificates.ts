// When the certificates of the node expire.

import { readFile } from 'node:fs/promises'
import type { CertificateFile } from '../../../shared/certificates.ts'
import { readCertificateFiles } from '../../../shared/certificates.ts'
import type { Api } from '../api.ts'
import { memberNamed } from '../cluster.ts'

const dayMs = 86_400_000

const unitDays: Readonly<Record<string, number>> = {
  days: 1,
  weeks: 7,
  months: 365 / 12,
  years: 365,
}

/** Milliseconds of so many `days`, `weeks`, `months` or `years`; a text says what is wrong. */
export function periodMs(count: string, unit: string): number | string {
  const days = unitDays[unit.toLowerCase()]
  if (!/^[+-]?\d+$/.test(count)) return 'Invalid expiration value.'
  if (days === undefined) {
    return 'Time unit not recognised. Supported units: days, weeks, months, years.'
  }
  return Number(count) * days * dayMs
}

/** A node that has not told its certificates is taken to have the same as this one. */
export async function certificatesOf(api: Api, node: string): Promise<readonly CertificateFile[]> {
  return (
    memberNamed(api.host, node)?.process?.certificates ??
    readCertificateFiles(api.settings, readFile)
  )
}

/** The last moments of those certificates that do not hold until `time`. */
export function expiriesBefore(files: readonly CertificateFile[], time: number): string[] {
  return files
    .flatMap(({ expiries }) => expiries)
    .filter((expiry) => expiry < time)
    .map((expiry) => new Date(expiry).toISOString().slice(0, 19).replace('T', ' '))
}
