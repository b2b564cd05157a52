// Makes the Source of a group (core/node/backup/source.ts) work across nodes:
//
//   warren backup -> its node -> the group's leader (backup-relay.ts) -> a process there (backup-process.ts)
//
// The backup sends the number of the group, and then one request at a time. Each is answered by any number of
// parts, and then by a result or an error. All of these are frames.

import type { Socket } from 'node:net'
import type { Capture, Source, SourceFile } from '../../node/backup/source.ts'
import { connectToOwner } from '../../store/files/directory-lock.ts'
import { scratchFolder } from '../../store/files/layout.ts'
import { frameOf, readFrame, skipGreeting, writeFrame } from './frames.ts'

type Request =
  | { readonly ask: 'open' | 'pause' | 'capture' | 'end' }
  /** `file` is the place in the list that `capture` has sent. */
  | { readonly ask: 'checksum' | 'read'; readonly file: number }

export type Answer =
  { readonly part: unknown } | { readonly result: unknown } | { readonly error: string }

type FileEntry = Pick<SourceFile, 'path' | 'size'>

/** The parts have to fit into frames. */
const partBytes = 256 * 1024
const entriesPerPart = 2000
/** A node may wait 15 s for a leader, and a leader 10 s for its pause. */
const silenceMs = 60_000

/** The backup's side. It reaches the node that runs on `dataDir`, and resolves when the leader is ready to pause. */
export async function leaderSource(dataDir: string, group: number): Promise<Source> {
  const socket = connectToOwner(scratchFolder(dataDir)).on('error', () => {})
  let lost =
    'the node does not answer: it is starting or stopping, or another warren command uses the data directory'
  const receive = async <T>(read: Promise<T>): Promise<T> => {
    const timer = setTimeout(() => socket.destroy(), silenceMs)
    try {
      return await read
    } catch {
      throw new Error(lost)
    } finally {
      clearTimeout(timer)
    }
  }
  async function* exchange<P, R>(request: Request | number): AsyncGenerator<P, R> {
    await receive(writeFrame(socket, request))
    for (;;) {
      const answer = await receive(readFrame<Answer>(socket))
      if ('error' in answer) throw new Error(`shard group ${group}: ${answer.error}`)
      if ('result' in answer) return answer.result as R
      yield answer.part as P
    }
  }
  const ask = async <R, P = never>(request: Request | number, onPart?: (part: P) => void) => {
    const answers = exchange<P, R>(request)
    for (;;) {
      const next = await answers.next()
      if (next.done) return next.value
      onPart?.(next.value)
    }
  }
  try {
    await receive(skipGreeting(socket))
    const leader = await ask<string>(group)
    lost = `${leader} no longer leads shard group ${group}, or cannot be reached: run the backup again`
    await ask({ ask: 'open' })
  } catch (error) {
    socket.destroy()
    throw error
  }
  return {
    pause: () => ask({ ask: 'pause' }),
    capture: async () => {
      const entries: FileEntry[] = []
      const pausedMs = await ask<number, FileEntry[]>({ ask: 'capture' }, (some) =>
        entries.push(...some),
      )
      const files = entries.map((entry, file) => ({
        ...entry,
        checksum: () => ask<string>({ ask: 'checksum', file }),
        pieces: () => exchange<Buffer, null>({ ask: 'read', file }),
      }))
      return { files, pausedMs }
    },
    end: () => ask({ ask: 'end' }),
    close: () => void socket.destroy(),
  }
}

/** The leader's side. It rejects when the connection ends. */
export async function serveSource(socket: Socket, open: () => Source): Promise<never> {
  const send = (answer: Answer): Promise<void> => writeFrame(socket, answer)
  let source: Source | undefined
  let files: Capture['files'] = []
  const carryOut = async (request: Request): Promise<unknown> => {
    source ??= open()
    if (request.ask === 'pause' || request.ask === 'end') await source[request.ask]()
    else if (request.ask === 'capture') {
      const capture = await source.capture()
      files = capture.files
      for (let at = 0; at < files.length; at += entriesPerPart) {
        const some = files.slice(at, at + entriesPerPart)
        await send({ part: some.map(({ path, size }) => ({ path, size })) })
      }
      return capture.pausedMs
    } else if ('file' in request) {
      const file = files[request.file] as SourceFile
      return request.ask === 'read' ? sendPieces(file, send) : checksumWithSigns(file, socket)
    }
    return null
  }
  for (;;) {
    const request = await readFrame<Request>(socket)
    await send(
      await carryOut(request).then(
        (result) => ({ result }),
        ({ message }: Error) => ({ error: message }),
      ),
    )
  }
}

type Send = (answer: Answer) => Promise<void>

async function sendPieces(file: SourceFile, send: Send): Promise<null> {
  for await (const piece of file.pieces()) {
    for (let at = 0; at < piece.length; at += partBytes)
      await send({ part: piece.subarray(at, at + partBytes) })
  }
  return null
}

/** A large file on a slow disk can take longer than `silenceMs`, so each piece is reported by an empty part. */
function checksumWithSigns(file: SourceFile, socket: Socket): Promise<string> {
  return file.checksum(() => void socket.write(frameOf({ part: null } satisfies Answer)))
}
