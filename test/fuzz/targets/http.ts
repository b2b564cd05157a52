// The HTTP API. A step is `METHOD PATH`, lines of headers, an empty line and the body. Its control byte
// chooses who asks. Changed bytes rarely leave JSON valid, so a word or string that contains a byte above
// 127 is replaced as a whole by one of `oddValues`.

import { basicAuth, httpRequest } from '../../attack/requests.ts'
import type { FuzzTarget } from '../input.ts'
import { decodeSteps, encodeSteps, password } from '../input.ts'
import { definitions, publishes, requests } from '../seeds/http.ts'
import { steps } from '../seeds.ts'
import { SocketNode } from '../socket-node.ts'

const logins = [[basicAuth('guest')], [basicAuth('tenant')], []]
/** It is in a vhost that the tenant may not enter, so only the administrator may ever see it. */
const canary = 'only-for-administrators'
const accounts = {
  vhosts: [{ name: 'v' }, { name: 'w' }],
  users: [
    { name: 'guest', password, tags: ['administrator'] },
    { name: 'tenant', password, tags: ['policymaker'] },
  ],
  permissions: ['guest', 'tenant'].map((user) => ({
    user,
    vhost: 'v',
    configure: '.*',
    write: '.*',
    read: '.*',
  })),
  queues: [{ vhost: 'w', name: 'q', durable: true, arguments: { note: canary } }],
}

const oddValues = [
  ...['null', 'true', '-1', '0.5', '4294967296', '1e21', '1e999'],
  ...['[]', '[null]', '{}', '{"toString":1}', '[{"toString":1}]'],
  ...[
    '""',
    '"w"',
    '"__proto__"',
    '"constructor"',
    '"\\ud800\\u0000\\n%"',
    `"${'\\u20ac'.repeat(100)}"`,
  ],
]
const inUrl = /[^/?&=\s]+/g
const inJson = /"[^"]*"|[^\s"{}[\]:,]+/g

export const http: FuzzTarget = {
  seeds: () =>
    new Map(
      requests().flatMap((text, i) => [
        [`${i}`, inputOf(0, text)],
        [`${i}-tenant`, inputOf(1, text)],
      ]),
    ),

  *variants() {
    for (const text of requests()) {
      // Values of the URL and of JSON, also lists and objects without others in them.
      const patterns = [
        /(?<=^\S+ \S*[/=])\w{1,2}\b/g,
        /(?<=":\[?)(?:"[^"]*"|\w+)/g,
        /(?<=":)(?:\{[^{}]*\}|\[[^[\]]*\])/g,
      ]
      for (const { 0: value, index } of patterns.flatMap((each) => [...text.matchAll(each)])) {
        for (const odd of oddValues.keys())
          yield inputOf(
            0,
            text.slice(0, index) +
              String.fromCharCode(128 + odd) +
              text.slice(index + value.length),
          )
      }
    }
  },

  async start() {
    const broker = await SocketNode.start({})
    let isChanged = true
    const play = async (input: Buffer): Promise<string[]> => {
      if (isChanged) await reset(broker)
      isChanged = false
      // The administrator can grant anything, and the fuzzer can learn the canary from comparisons.
      let mayKnow = input.includes(canary)
      const answers: string[] = []
      for (const { control, bytes } of decodeSteps(input)) {
        const [who, text] = [control % logins.length, bytes.toString('latin1')]
        isChanged ||= !text.startsWith('GET ')
        mayKnow ||= who === 0
        const answer = await ask(broker, text, logins[who] ?? [])
        if (!mayKnow && answer.includes(canary)) throw new Error('another vhost was shown')
        answers.push(answer)
      }
      return answers
    }
    return { play, close: () => broker.close() }
  },
}

/** What was changed is used and read back, since a value may do its harm only then. */
function inputOf(control: number, text: string): Buffer {
  const before = /\/q\/[a-z]{3}|delayed/.test(text) ? publishes : []
  const after = /^PUT|publish|^POST.*definitions/.test(text)
    ? [
        publishes[0] as string,
        'GET /api/queues/v/q/peek',
        'GET /api/queues/v',
        'GET /api/definitions',
      ]
    : []
  return encodeSteps(
    steps(
      control,
      [...before, text, ...after].map((each) => Buffer.from(each, 'latin1')),
    ),
  )
}

async function reset(broker: SocketNode): Promise<void> {
  const { node } = broker
  const { globalParameters, users, vhosts } = node.state.topology
  for (const name of [...vhosts.keys()]) {
    await node.command({ op: 'changeVhost', name, isProtected: false })
    await node.command({ op: 'deleteVhost', name })
  }
  for (const name of [...users.keys()]) await node.command({ op: 'deleteUser', name })
  for (const name of [...globalParameters.keys()])
    await node.command({ op: 'clearGlobalParameter', name })
  node.interceptor.history.clear()
  await broker.declare(accounts)
  await broker.declare(definitions)
}

async function ask(broker: SocketNode, text: string, login: readonly string[]): Promise<string> {
  const [head = '', ...rest] = text.split('\n\n')
  const [written = '', ...headers] = head.split('\n')
  const line = written.replaceAll(inUrl, (word) => {
    const odd = oddValueIn(word)
    return odd === undefined
      ? word
      : encodeURIComponent(odd.startsWith('"') ? Buffer.from(JSON.parse(odd)).toString() : odd)
  })
  const body = rest.join('\n\n').replaceAll(inJson, (word) => oddValueIn(word) ?? word)
  let answer = ''
  const socket = broker.dial(line.includes(' /metrics') ? 'http/prometheus' : 'http', (more) => {
    answer += more
  })
  const framing = ['Connection: close', `Content-Length: ${body.length}`]
  socket.write(httpRequest(line, ...framing, ...headers, ...login) + body, 'latin1')
  try {
    await broker.until(
      `${line.split('/', 3).join('/')} is answered`,
      () => socket.closed || answer.includes('text/event-stream'),
    )
  } finally {
    socket.destroy()
  }
  return answer
}

function oddValueIn(word: string): string | undefined {
  const code = /[\x80-\xff]/.exec(word)?.[0].charCodeAt(0)
  return code === undefined ? undefined : oddValues[(code - 128) % oddValues.length]
}
