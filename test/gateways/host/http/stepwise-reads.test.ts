import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { setImmediate as nextRound } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  immediateBytesMax,
  StepwiseReads,
  strangerStepBytes,
} from '../../../../gateways/host/http/stepwise-reads.ts'

/** A stranger has sent two steps and a half. */
async function afterSending() {
  const socket = new PassThrough()
  const sizes: number[] = []
  const steps: (() => void)[] = []
  const state = { isPaused: false }
  socket.on('data', (chunk: Buffer) => sizes.push(chunk.length / strangerStepBytes))
  const pace = (_: string, step: () => void): number => steps.push(step)
  const reads = new StepwiseReads(socket as unknown as Socket, pace, () => state.isPaused)
  socket.write(Buffer.alloc(2.5 * strangerStepBytes))
  await nextRound()
  const afterStep = (): number[] => {
    steps.shift()?.()
    return sizes.splice(0)
  }
  return { afterStep, reads, sizes, socket, state }
}

test('a socket is read a step at a time, and not during a pause', async () => {
  const { afterStep, reads, sizes, state } = await afterSending()
  expect(sizes).toEqual([])
  expect(afterStep()).toEqual([1])
  state.isPaused = true
  expect([afterStep(), afterStep()]).toEqual([[], []])
  state.isPaused = false
  reads.proceed()
  expect([afterStep(), afterStep(), afterStep()]).toEqual([[1], [0.5], []])
})

test('after the login a little is read at once, and steps grow while they are quick', async () => {
  const { afterStep, reads, sizes, socket } = await afterSending()
  let [now, stepMs] = [0, 0]
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => clock.mockRestore())
  socket.on('data', () => {
    now += stepMs
  })
  reads.onLoggedIn()
  expect(afterStep()).toEqual([1, 1.5])
  socket.write(Buffer.alloc(immediateBytesMax))
  await nextRound()
  expect(sizes.splice(0)).toEqual([immediateBytesMax / strangerStepBytes])
  socket.write(Buffer.alloc(60 * strangerStepBytes))
  await nextRound()
  expect([sizes.splice(0), afterStep(), afterStep()]).toEqual([[], [2], [4]])
  stepMs = 5
  expect([afterStep(), afterStep(), afterStep()]).toEqual([[8], [4], [2]])
})

test('the last step takes all chunks that wait', async () => {
  const { afterStep, socket } = await afterSending()
  socket.write(Buffer.alloc(strangerStepBytes / 4))
  await nextRound()
  afterStep()
  afterStep()
  afterStep()
  expect(socket.readableLength).toBe(0)
})

test('what is left in a closed socket reaches nobody', async () => {
  const { afterStep, socket } = await afterSending()
  socket.emit('close')
  expect([socket.readableLength, afterStep()]).toEqual([0, []])
})
