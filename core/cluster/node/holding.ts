// Opens the replica of a group when this node becomes one of its holders, and removes it when that ends.

import { randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Log } from '../../../shared/log.ts'
import { syncIfThere } from '../replica/file-tree.ts'
import type { ClusterDirectory } from './cluster-directory.ts'
import type { Leadership } from './leadership.ts'
import type { Replication } from './replication.ts'

export interface Held {
  readonly replication: Replication
  readonly leadership: Leadership
}

export interface HoldingParts {
  readonly directory: ClusterDirectory
  readonly log: Log
  readonly open: () => Held
  readonly onFatal: (text: string) => void
}

export class Holding {
  /** Undefined on a node that is no holder. */
  held: Held | undefined
  private readonly parts: HoldingParts
  private isHolder = false
  private isStarted = false
  /** The folder is being closed or removed. */
  private isBusy = false
  private mayHaveFiles = true

  constructor(parts: HoldingParts) {
    this.parts = parts
  }

  /** Resolves when the node follows the feed, if it holds the group. */
  async start(): Promise<void> {
    this.isStarted = true
    await this.held?.replication.start()
  }

  set(isHolder: boolean): void {
    const { held } = this
    this.isHolder = isHolder
    if (isHolder && held === undefined && !this.isBusy) {
      this.held = this.parts.open()
      this.mayHaveFiles = true
      if (this.isStarted) void this.held.replication.start()
    } else if (!isHolder && held !== undefined) {
      this.held = undefined
      held.leadership.close()
      void this.occupy(held.replication.close())
    }
  }

  /** A leader serves the group. The list alone is no reason to remove data, since it may be that of a mistaken start. */
  onServed(): void {
    if (this.isHolder || this.isBusy || !this.mayHaveFiles) return
    this.mayHaveFiles = false
    if (existsSync(this.parts.directory.replica)) void this.occupy(this.removeFiles())
  }

  private async removeFiles(): Promise<void> {
    const { directory, log } = this.parts
    // What a crash leaves of the folder must not look like a replica.
    const aside = join(directory.scratch, `moved-${randomUUID()}`)
    await rename(directory.replica, aside)
    await syncIfThere(directory.path)
    await rm(aside, { recursive: true })
    log.info('this node has removed a replica that other nodes hold')
  }

  /** The group may come back meanwhile, and then has to wait for its folder. */
  private async occupy(work: Promise<void>): Promise<void> {
    this.isBusy = true
    try {
      await work
      this.isBusy = false
      this.set(this.isHolder)
    } catch (error) {
      this.parts.onFatal(`a replica cannot be moved: ${(error as Error).message}`)
    }
  }
}
