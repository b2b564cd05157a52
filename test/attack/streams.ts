// Attacks of a user who may read a stream.

import { connect } from 'amqplib'
import { declarations } from '../fuzz/seeds/amqp091.ts'
import { credit, metadata, storeOffset, stream, subscribe } from '../fuzz/seeds/stream.ts'
import { pause } from '../support/wait.ts'
import { converse, converseMany, converseOn, sendAsUser, times } from './conversations.ts'
import type { Attack, Target } from './target.ts'

/** Only the last chunk has the filter value `pear`. */
async function fillStream(target: Target, chunks: number, bytesEach: number): Promise<void> {
  await sendAsUser(target, declarations)
  const connection = await connect(`amqp://127.0.0.1:${target.broker.port}`, { noDelay: true })
  const channel = await connection.createConfirmChannel()
  for (let i = 1; i <= chunks; i++) {
    channel.sendToQueue('s', Buffer.alloc(bytesEach), {
      headers: { 'x-stream-filter-value': i < chunks ? 'apple' : 'pear' },
    })
    await channel.waitForConfirms()
  }
  await connection.close()
}

/** Subscribes without credit, then gives it to all at one moment, and waits until each connection has the last chunk. */
async function readTogether(
  target: Target,
  connections: number,
  readersEach: number,
  properties: Record<string, string>,
): Promise<void> {
  const frames = [...stream.login, ...times(readersEach, (id) => subscribe(properties, id, 0))]
  const sockets = await converseMany(connections, target, 'stream', () => frames, 'advertised')
  await pause(3000)
  const credits = times(readersEach, (id) => credit(id, 10_000))
  await Promise.all(sockets.map((socket) => converseOn(socket, credits, 'pear')))
}

const longSubscribe = (): Buffer =>
  subscribe(Object.fromEntries(times(45_000, (i) => [`filter.${i}`, 'pear'])))

export const manyLongFrames: Attack = async (target) => {
  await fillStream(target, 1, 0)
  const frames = [longSubscribe()]
  const sockets = await converseMany(40, target, 'stream', () => stream.login, 'advertised')
  await Promise.all(sockets.map((socket) => converseOn(socket, frames, 'pear')))
  return '40 connections that each subscribe with 45,000 filter values at one moment'
}

export const skippedChunks: Attack = async (target) => {
  await fillStream(target, 3000, 0)
  await converse(target, 'stream', [...stream.login, longSubscribe()], 'pear')
  return 'a reader with 45,000 filter values that passes over 3000 chunks'
}

export const manyFilteredReaders: Attack = async (target) => {
  await fillStream(target, 300, 40_000)
  await readTogether(target, 20, 250, { 'filter.0': 'pear' })
  return '5000 readers on 20 connections that begin to pass over 300 chunks at one moment'
}

export const manyReplays: Attack = async (target) => {
  await fillStream(target, 20, 200_000)
  await readTogether(target, 500, 1, {})
  return '500 connections that begin to read a stream of 4 MB at one moment'
}

export const offsetNames: Attack = async (target) => {
  await sendAsUser(target, declarations)
  const offsets = times(1_000_000, (i) => storeOffset(`${i}`.padEnd(200)))
  await converse(target, 'stream', [...stream.login, ...offsets, metadata(['last'])], 'last')
  return 'offsets under a million names of 200 bytes'
}

export const longMetadata: Attack = async (target) => {
  const frames = [metadata([...times(100_000, (i) => `s${i}`), 'last'])]
  const sockets = await converseMany(40, target, 'stream', () => stream.login, 'advertised')
  await Promise.all(sockets.map((socket) => converseOn(socket, frames, 'last')))
  return '40 connections that each ask for the metadata of 100,000 streams at one moment'
}

export const endlessRequests: Attack = async (target) => {
  const frames = [...Array(100).fill(metadata(['n'.repeat(30_000)])), metadata(['last'])]
  const sockets = await converseMany(100, target, 'stream', () => stream.login, 'advertised')
  await Promise.all(sockets.map((socket) => converseOn(socket, frames, 'last')))
  return '100 connections that each send 100 requests of 30 KB in a row'
}
