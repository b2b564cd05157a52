// The archives in which the data directories of releases are kept.

import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { warrenVersion } from '../../shared/version.ts'
import { main } from '../support/run-warren.ts'

const { RECORD_VERSION: name, RECORD_MAIN: otherMain } = process.env

/** The archive that is to be added, and the build that writes its content. */
export const recording: { archive: string; main: string } | undefined =
  name === undefined
    ? undefined
    : { archive: `${otherMain ? name : warrenVersion}.tar.gz`, main: otherMain ?? main }

export function archiveTo(archive: string, folder: string): void {
  if (existsSync(archive))
    throw new Error(`${archive} exists, and a recorded release never changes`)
  const excluded = [
    'lock',
    'local-token',
    'spare-*',
    'scratch',
    '*.log',
    '*.conf',
    '*.pid',
    '*.pem',
  ]
  const flags = excluded.map((each) => `--exclude=${each}`)
  execFileSync('tar', ['-czf', archive, ...flags, '-C', folder, '.'])
}

export function unpackTo(folder: string, archive: string): void {
  execFileSync('tar', ['-xzf', archive, '-C', folder])
}
