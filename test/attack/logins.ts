// Guesses passwords over all protocols.

import assert from 'node:assert'
import { cpuUsOf } from '../../bench/load/process-cpu.ts'
import { password, user } from '../fuzz/input.ts'
import { dialects } from '../fuzz/seeds.ts'
import { HttpApi } from '../support/http-api.ts'
import { eventually } from '../support/wait.ts'
import { basicAuth, forgedLine, httpRequest, paced } from './requests.ts'
import type { Attack, ListenerName } from './target.ts'

/** What all guesses begin with. They have the length of the right password. */
export const guessPrefix = 'Guess'
const count = 50_000
/** More than the 10,000 that the broker has to answer, since it cannot be faster than the attacker. */
const offeredPerSecond = 11_000

/** Nine of ten come over HTTP sockets that stay open, and each of the others over a new connection. */
export const wrongLogins: Attack = async (target) => {
  const operator = new HttpApi(target.broker)
  const { node } = (await operator.get('/overview')).body
  const sockets = await paced(1000, 2000, () => target.dial('http'))
  const logins = dialects.map(({ login, service }) => ({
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
    sockets[index % sockets.length]?.write(httpRequest('GET /api/whoami', basicAuth(name, guess)))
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
  return `${count} guesses from 20 addresses at ${rate} a second, ${each} us of the broker's CPU each; ${checked} were checked`
}
