// `warren doctor`: names what is unsafe in an installation, and what to do about it.

import { once } from 'node:events'
import { createServer } from 'node:net'
import type { LoadedConfig } from '../config/load.ts'
import { checkBackends } from './backends.ts'
import {
  checkCertificates,
  checkPermissions,
  checkRevocationLists,
  checkTlsFiles,
} from './files.ts'
import type { Finding } from './finding.ts'
import { advice, unsafe } from './finding.ts'
import { checkListeners } from './listeners.ts'
import { checkLogins, usersWithGuestPassword } from './logins.ts'

/** All findings, the unsafe ones first. */
export async function examine(loaded: LoadedConfig): Promise<Finding[]> {
  const { config } = loaded
  const certificates = [...checkCertificates(config, Date.now())]
  const isExplained = certificates.some(({ code }) => code === 'certificate_unreadable')
  const findings = [
    ...checkBackends(config),
    ...checkLogins(config, await usersWithGuestPassword(config)),
    ...checkListeners(config),
    ...certificates,
    ...(isExplained ? [] : await checkTlsFiles(config)),
    ...(await checkRevocationLists(config, Date.now())),
    ...checkPermissions(loaded),
    ...checkProcess(loaded),
    ...(await checkNodeJs()),
  ]
  return findings.sort((a, b) => Number(a.severity === 'advice') - Number(b.severity === 'advice'))
}

export function renderFindings(
  findings: readonly Finding[],
  configFiles: readonly string[],
): string {
  const count = findings.filter(({ severity }) => severity === 'unsafe').length
  const subject =
    configFiles.join(', ') || 'the settings without a configuration file (--config names one)'
  return [
    ...findings.map(
      ({ severity, code, text, remedy }) =>
        `${severity.toUpperCase()}  ${code}\n  ${text}\n  ${remedy}\n`,
    ),
    `Checked ${subject}: ${count} unsafe, ${findings.length - count} to consider.`,
  ].join('\n')
}

function* checkProcess({ config, lines }: LoadedConfig): Generator<Finding> {
  for (const { key, origin, secret } of lines) {
    if (!secret || !origin.startsWith('--set')) continue
    yield unsafe(
      'secret_in_arguments',
      `${key} is on the command line, where every user of this machine can see it.`,
      `Put it into a file, and set ${key}_file.`,
    )
  }
  if (config['log.audit.file'] === '') {
    yield advice('no_audit_log', 'Nothing records who changes what.', 'Set log.audit.file.')
  }
  if (config.core_dumps) {
    yield advice(
      'core_dumps',
      'A core dump would contain keys, passwords and messages.',
      'Remove core_dumps = true when you have finished debugging.',
    )
  }
  if (process.getuid?.() === 0) {
    yield advice(
      'root',
      'This command runs as root. The broker needs no privileges.',
      'Run the broker as a user of its own.',
    )
  }
}

async function checkNodeJs(): Promise<Finding[]> {
  const { missingInternals } = await import('../../../shared/system/node-internals.ts')
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const missing = missingInternals(server)
  server.close()
  return missing.map((name) =>
    unsafe(
      'node_internal_missing',
      `Node.js ${process.versions.node} lacks ${name}, without which the broker does not start.`,
      'Use an earlier release of Node.js, or a later one of Warren.',
    ),
  )
}
