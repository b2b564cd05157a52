// `warren backup`: copies a data directory as it is at one moment, whether or not a broker runs on it.

import { existsSync, statSync } from 'node:fs'
import { hostname } from 'node:os'
import { warrenVersion } from '../../../shared/version.ts'
import { cleanStop, readFacts } from '../../store/files/node-directory.ts'
import { EarlierBackup } from './earlier.ts'
import { TargetFolder } from './files.ts'
import type { ListedFile, Manifest } from './manifest.ts'
import { dataFolder, manifestName } from './manifest.ts'
import type { Capture, Source, SourceFile } from './source.ts'
import { folderSource, hold, lockIfStopped } from './source.ts'

/** Opens a source for each group of shards (see core/cluster/node/backup.ts). `room` is a folder for temporary files. */
export type ClusterSource = (held: DisposableStack, room: string) => Promise<readonly Source[]>

/** What a backup has taken from the earlier one. */
export interface Reuse {
  readonly linked: ListedFile[]
  /** These have not changed either, but no hard link could be made. */
  readonly duplicated: ListedFile[]
  /** These are damaged in the earlier backup, and were copied from the broker. */
  readonly damaged: ListedFile[]
}

export interface BackupOptions {
  readonly cluster?: ClusterSource | undefined
  /** The folder of an earlier backup. */
  readonly since?: string | undefined
  /** What has to stay free if the backup goes to the broker's disk, so that it raises no alarm. */
  readonly diskLimitBytes: number
  /** Called before the files are copied. */
  onSnapshot(capture: Capture): Promise<void> | void
}

export async function backUp(
  dataDir: string,
  to: string,
  options: BackupOptions,
): Promise<{ readonly manifest: Manifest; readonly reuse: Reuse }> {
  const earlier = options.since === undefined ? undefined : new EarlierBackup(options.since)
  const target = new TargetFolder(to, 'each backup needs a folder of its own')
  const held = new DisposableStack()
  try {
    const sources = await (options.cluster?.(held, to) ?? openSingleNode(dataDir, held))
    // No group goes on before all have paused, so the backup is what a crash of all at this moment would leave. A
    // message on its way between groups is then in the one that it leaves, the one that it goes to, or both.
    await Promise.all(sources.map((source) => source.pause()))
    const time = new Date().toISOString()
    const capture = merge(await Promise.all(sources.map((source) => source.capture())))
    await options.onSnapshot(capture)
    const spareBytes = statSync(to).dev === statSync(dataDir).dev ? options.diskLimitBytes : 0
    const { files, reuse } = await fill(target, capture.files, earlier, spareBytes)
    await Promise.all(sources.map((source) => source.end()))
    const manifest = { time, host: hostname(), dataDir, version: warrenVersion, files }
    target.write(manifestName, [Buffer.from(`${JSON.stringify(manifest, null, 2)}\n`)])
    return { manifest, reuse }
  } catch (error) {
    target.discard()
    throw error
  } finally {
    held.dispose()
  }
}

async function openSingleNode(dataDir: string, held: DisposableStack): Promise<Source[]> {
  if (!existsSync(dataDir) || readFacts(dataDir) === undefined) {
    throw new Error(
      `${dataDir} is not a data directory: name the broker's with --data-dir or --config`,
    )
  }
  const isStopped = await lockIfStopped(dataDir, held)
  return [hold(folderSource(dataDir, isStopped ? undefined : dataDir), held)]
}

/** The mark of a clean stop counts only if all groups have it. */
function merge(captures: readonly Capture[]): Capture {
  const all = captures.flatMap(({ files }) => files)
  const marks = all.filter(({ path }) => path === cleanStop)
  const mark = marks.length === captures.length ? marks[0] : undefined
  const pauses = captures.flatMap(({ pausedMs }) => pausedMs ?? [])
  return {
    files: all.filter((file) => file.path !== cleanStop || file === mark),
    pausedMs: pauses.length === 0 ? undefined : Math.max(...pauses),
  }
}

/** Links come first, since they decide how much room the rest needs. */
async function fill(
  target: TargetFolder,
  wanted: readonly SourceFile[],
  earlier: EarlierBackup | undefined,
  spareBytes: number,
): Promise<{ readonly files: ListedFile[]; readonly reuse: Reuse }> {
  const reuse: Reuse = { linked: [], duplicated: [], damaged: [] }
  const changed: SourceFile[] = []
  for (const file of wanted) {
    const same = await earlier?.find(file)
    if (same === undefined || !earlier?.isIntact(same)) {
      if (same !== undefined) reuse.damaged.push(same)
      changed.push(file)
    } else if (target.link(inBackup(same), earlier.pathOf(same))) reuse.linked.push(same)
    else reuse.duplicated.push(same)
  }
  target.needRoom([...changed, ...reuse.duplicated], spareBytes)
  const files = [...reuse.linked, ...reuse.duplicated]
  for (const file of changed) {
    const written = await target.receive(inBackup(file), file.pieces())
    const origin = file.isConverted && { madeFrom: await file.checksum() }
    files.push({ path: file.path, ...written, ...origin })
  }
  for (const file of reuse.duplicated) {
    if (target.write(inBackup(file), earlier?.pieces(file) ?? []) !== file.sha256)
      throw new Error(`${earlier?.pathOf(file)} has changed while it was copied`)
  }
  return { files: files.sort((one, other) => (one.path < other.path ? -1 : 1)), reuse }
}

function inBackup({ path }: { readonly path: string }): string {
  return `${dataFolder}/${path}`
}
