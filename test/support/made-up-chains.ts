// Certificates that no trusted authority has signed, made by openssl.

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The client's own certificate comes first. All have one key, for which `genpkey` gets the options `keyType`. */
export function makeChain(
  keyType: string,
  length = 1,
  extensions: readonly string[] = [],
): { key: string; certificates: string[] } {
  const cwd = mkdtempSync(join(tmpdir(), 'warren-chain-'))
  const openssl = (command: string, file: string): string => {
    execFileSync('openssl', [...command.split(' '), '-out', file], { cwd, stdio: 'pipe' })
    return readFileSync(join(cwd, file), 'utf8')
  }
  const added = extensions.map((each) => ` -addext ${each}`).join('')
  try {
    const key = openssl(`genpkey -algorithm ${keyType.replaceAll(' ', ' -pkeyopt ')}`, 'key')
    const certificates = Array.from({ length }, (_, i) => {
      const issuer = i === 0 ? '' : ` -CA ${i - 1} -CAkey key`
      return openssl(`req -x509 -key key -subj /CN=${i}${issuer}${added}`, String(i))
    })
    return { key, certificates: certificates.reverse() }
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
