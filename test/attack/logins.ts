// Guesses passwords over all protocols.

import assert from 'node:assert'
import type { Socket } from 'node:net'
import { cpuUsOf } from '../../bench/load/process-cpu.ts'
import { password, user } from '../fuzz/input.ts'
import { dialects } from '../fuzz/seeds.ts'
import { HttpApi } from '../support/http-api.ts'
import { eventually } from '../support/wait.ts'
import { basicAuth, forgedLine, httpRequest, paced } from './requests.ts'
import type { Attack, ListenerName, Target } from './target.ts'

/** What all guesses begin with. They have the length of the right password. */
export const guessPrefix = 'Guess'
/** More than the 10,000 that the broker has to answer, since it cannot be faster than the attacker. */
const offeredPerSecond = 11_000

/** Sends each request when the one before is answered, since the broker closes sockets that run far ahead. */
function inTurn(target: Target, onRedial: () => void): (request: string) => void {
  const requests: string[] = []
  const sendFirst = (): void => {
    if (requests[0] === undefined) return
    // On a busy machine, the attacker can be silent for so long that the broker closes its socket.
    if (socket.destroyed) {
      socket = dial()
      onRedial()
    }
    socket.write(requests[0])
  }
  const dial = (): Socket =>
    target
      .dial('http')
      .on('data', () => {
        requests.shift()
        sendFirst()
      })
      .on('end', () => {
        socket.destroy()
        sendFirst()
      })
  let socket = dial()
  return (request) => {
    if (requests.push(request) === 1) sendFirst()
  }
}

/** One of ten comes over a new connection with one of the `protocols`, and the others over HTTP sockets that stay open. */
export async function wrongLogins(
  target: Target,
  count: number,
  protocols: typeof dialects = dialects,
): Promise<string> {
  const operator = new HttpApi(target.broker)
  // In a cluster, the first node is the leader, which counts all attempts.
  const [{ name: node }] = (await operator.get('/nodes')).body
  let redials = 0
  const sockets = await paced(1000, 2000, () => inTurn(target, () => redials++))
  const logins = protocols.map(({ login, service }) => ({
    service: service as ListenerName,
    text: Buffer.concat(login).toString('latin1'),
  }))
  const cpuUs = (): number => cpuUsOf(target.broker.process?.pid ?? 0) ?? Number.NaN
  const cpuBefore = cpuUs()
  const start = performance.now()
  await paced(count, offeredPerSecond, (index) => {
    const guess = guessPrefix + String(index).padStart(password.length - guessPrefix.length, '0')
    const login = logins[index % (logins.length * 10)]
    if (login !== undefined) {
      void target.exchange(
        login.service,
        Buffer.from(login.text.replace(password, guess), 'latin1'),
      )
      return
    }
    const name = index % 2 === 0 ? 'guest' : `${user}${index}${forgedLine}`
    sockets[index % sockets.length]?.(httpRequest('GET /api/whoami', basicAuth(name, guess)))
  })
  await eventually('all guesses are counted', async () => {
    const rows: { auth_attempts_failed: number }[] = (await operator.get(`/auth/attempts/${node}`))
      .body
    return rows.reduce((sum, row) => sum + row.auth_attempts_failed, 0) >= count
  })
  const rate = Math.round((count * 1000) / (performance.now() - start))
  const each = Math.round((cpuUs() - cpuBefore) / count)
  const checked = count - (await operator.get('/auth/throttled')).body.refused
  assert(checked < count / 10, `${checked} guesses were checked`)
  return `${count} guesses from 20 addresses at ${rate} a second, ${each} us of the broker's CPU each; ${checked} were checked, and ${redials} sockets were opened again`
}

/** Sends guesses without waiting for answers: over one connection without end, then 99 over each of many. */
export const pipelinedLogins: Attack = async (target) => {
  const guess = (...headers: string[]): string =>
    httpRequest('GET /api/whoami', basicAuth(user, guessPrefix), ...headers)
  const socket = target.dial('http')
  for (let i = 0; i < 300 && !socket.destroyed; i++)
    await new Promise((resolve) => socket.write(guess().repeat(1000), resolve))
  assert(socket.destroyed, 'the connection is still open after 300,000 requests')
  const send99 = (): Promise<string> =>
    target.exchange('http', guess().repeat(98) + guess('Connection: close'))
  await paced(2000, 1000, send99)
  // The requests that were dropped count against the listener's limit for another second.
  const areAllAnswered = async (): Promise<boolean> =>
    (await send99()).split('HTTP/1.1 ').length - 1 === 99
  await eventually('pipelining works again', areAllAnswered, 3000)
  return 'HTTP requests that wait for no answer: without end on one connection, and 99 on each of 2000'
}
