// The entry of the threads that do the slow parts of logins. Each export is a task of their pools.

import { randomBytes } from 'node:crypto'
import { getPriority, setPriority } from 'node:os'
import { parentPort } from 'node:worker_threads'
import { workerData } from 'piscina'
import type { Config } from '../../shared/config/schema.ts'
import type { StoredPassword } from '../../shared/topology/passwords.ts'
import { hashPassword, scryptAlgorithm, verifyPassword } from '../../shared/topology/passwords.ts'
import type { AccessRequest, Account, Backend, Denial, LoginRequest } from './backend.ts'
import { HttpBackend } from './http-backend.ts'
import { LdapBackend } from './ldap/ldap-backend.ts'
import { OauthBackend } from './oauth/oauth-backend.ts'
import { hashByScrypt, verifyByScrypt } from './scrypt.ts'

export type RemoteName = 'http' | 'ldap' | 'oauth2'

/** These threads cannot write to the log, so they post this. */
export interface BackendWarning {
  readonly backend: RemoteName
  readonly text: string
}

const { config, niceness } = workerData as { readonly config: Config; readonly niceness: number }

// Only on Linux each thread has a priority of its own. Elsewhere this would slow the whole broker.
if (process.platform === 'linux') setPriority(Math.min(19, getPriority() + niceness))

const classes = { http: HttpBackend, ldap: LdapBackend, oauth2: OauthBackend }
const backends: Partial<Record<RemoteName, Backend>> = {}

function backendOf(name: RemoteName): Backend {
  backends[name] ??= new classes[name](config, (text) =>
    parentPort?.postMessage({ backend: name, text } satisfies BackendWarning),
  )
  return backends[name]
}

export function login([name, request]: [RemoteName, LoginRequest]): Promise<Account | Denial> {
  return backendOf(name).login(request)
}

export async function allows([name, account, request]: [
  RemoteName,
  Account,
  AccessRequest,
]): Promise<boolean> {
  return (await backendOf(name).allows?.(account, request)) === true
}

export function hash([password, algorithm]: [string, string]): string {
  if (algorithm === scryptAlgorithm) return hashByScrypt(password)
  return hashPassword(password, algorithm, randomBytes)
}

/** A client that has waited beyond `deadline` is gone, and hashing for it would only delay others. */
export function verify([password, stored, deadline]: [string, StoredPassword, number]): boolean {
  if (Date.now() > deadline) throw new Error('too many passwords wait to be verified')
  const { hashingAlgorithm, passwordHash } = stored
  if (hashingAlgorithm === scryptAlgorithm) return verifyByScrypt(password, passwordHash)
  return verifyPassword(password, passwordHash, hashingAlgorithm)
}
