// What the main thread does for a backup (see backup-link.ts): it only passes bytes on.

import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { extname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { listenAsOwner } from '../../store/files/directory-lock.ts'
import type { Answer } from './backup-link.ts'
import { readFrame, writeFrame } from './frames.ts'

/** Connects a backup with the leader of a group. It calls `onLeader` first, and throws if there is none. */
export type ConnectBackup = (
  group: number,
  backup: Socket,
  onLeader: (name: string) => Promise<void>,
) => Promise<void>

/** The socket gives away all data, so it is in the scratch folder, which only the node's user may enter. */
export async function acceptBackups(scratch: string, connect: ConnectBackup): Promise<void> {
  const accept = async (socket: Socket): Promise<void> => {
    const answer = (what: Answer): Promise<void> => writeFrame(socket, what)
    const group = await readFrame<number>(socket)
    try {
      await connect(group, socket, (result) => answer({ result }))
    } catch (error) {
      await answer({ error: (error as Error).message })
      socket.end()
    }
  }
  const owner = await listenAsOwner(scratch)
  owner?.serve((socket) => void accept(socket).catch(() => socket.destroy()))
}

/** Starts backup-process.ts on the files in `folder`. Their broker has locked the folder `locked`. */
export function startBackupProcess(folder: string, locked: string): Socket {
  const entry = new URL(`./backup-process${extname(import.meta.url)}`, import.meta.url)
  const child = spawn(process.execPath, [fileURLToPath(entry), folder, locked], {
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  })
  // Without free descriptors, the process gets no sockets.
  const socket = child.stdio?.[3] as Socket | undefined
  child.on('error', () => socket?.destroy())
  if (socket === undefined) throw new Error('no process can be started for the backup')
  return socket
}
