// How `warren standby` talks to a running node: over a socket in its data directory. So whoever may write there may
// promote, and a standby needs neither users nor an HTTP API.

import type { Socket } from 'node:net'
import { connectToOwner, listenAsOwner } from '../../../store/files/directory-lock.ts'
import { nodeDisk } from '../../../store/files/disk.ts'
import { standbyFolder } from '../../../store/files/layout.ts'
import { readFrame, skipGreeting, writeFrame } from '../frames.ts'

export type ControlRequest =
  { readonly op: 'status' } | { readonly op: 'promote'; readonly stopsPrimary: boolean }

export interface ControlAnswer {
  /** Sentences for people. */
  readonly lines: readonly string[]
  /** What `--json` prints. */
  readonly facts: Readonly<Record<string, unknown>>
}

type Reply = ControlAnswer | { readonly error: string }

/** Returns a function that closes the socket. Requests that have come are still answered. */
export async function serveControl(
  dataDir: string,
  answer: (request: ControlRequest) => Promise<ControlAnswer>,
): Promise<() => void> {
  nodeDisk.makeFolder(standbyFolder(dataDir))
  const owner = await listenAsOwner(standbyFolder(dataDir))
  if (owner === undefined)
    throw new Error(`no socket can be made in ${standbyFolder(dataDir)}, which a standby needs`)
  const serve = async (socket: Socket): Promise<void> => {
    const request = await readFrame<ControlRequest>(socket)
    const reply: Reply = await answer(request).catch(({ message }: Error) => ({ error: message }))
    await writeFrame(socket, reply)
  }
  owner.serve(
    (socket) =>
      void serve(socket).then(
        () => socket.end(),
        () => socket.destroy(),
      ),
  )
  return owner.close
}

export async function askControl(dataDir: string, request: ControlRequest): Promise<ControlAnswer> {
  let reply: Reply
  try {
    const socket = connectToOwner(standbyFolder(dataDir)).on('error', () => {})
    await writeFrame(socket, request)
    await skipGreeting(socket)
    reply = await readFrame<Reply>(socket).finally(() => socket.destroy())
  } catch (error) {
    throw new Error(
      `no running standby or primary answers in ${dataDir} (${(error as NodeJS.ErrnoException).code ?? (error as Error).message}): start it, and give this command the same user and --config or --data-dir`,
    )
  }
  if ('error' in reply) throw new Error(reply.error)
  return reply
}
