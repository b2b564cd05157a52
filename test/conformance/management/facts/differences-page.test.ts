// The page of differences is made from those that the comparison knows. `npm run docs` writes it anew.

import { expect, test } from 'vitest'
import { root } from '../../../support/source-tree.ts'
import { differencesTables } from './differences.ts'

const intro = `# What differs from RabbitMQ's HTTP API

A test sends the same requests to Warren as were sent to RabbitMQ 4.3.6, and compares the answers. The tables list what differs, and why. Besides:

- An [import](../operate/definitions.md) takes nothing of a file with a fault, and refuses an empty body. It sets topic permissions before permissions, so that one that ends early leaves no new user with every topic, and starts links last.
- \`GET /api/auth/hash_password/PASSWORD\` and bodies without the content type \`application/json\` still work. RabbitMQ 4.4 refuses both, which breaks older scripts.
- Users have \`password_hash\` beside \`has_password\`, as before RabbitMQ 4.4, so that tools can change tags and keep the password.
- A publish works during an alarm, so that an operator can still send a message. It is refused only [when memory runs out](../operate/memory.md#declarations-when-memory-runs-out). RabbitMQ 4.4 answers 503.
- A queue has the replicas of its shard group, which the cluster places itself. So the endpoints that add replicas of quorum queues succeed only if the node has them already, and those that remove them answer 400.
- \`GET /api/users/USER/queues\` leaves out queues that came from definitions, or that Warren 0.1.0 has stored.
- \`/api/init\`, \`/api/top\`, \`/api/process\` and \`/api/nodes/NAME/memory/ets\` are not there, since they serve RabbitMQ's own page or tell of Erlang. Neither are \`/api/trace-files\` and \`/api/traces/node\`: a trace is read at \`/api/traces/VHOST/NAME\`, on any node.
- Names, routing keys and properties that do not fit AMQP 0-9-1 get a 400. RabbitMQ cuts some, and fails with 500 for others.
- \`POST /queues/VHOST/QUEUE/get\` gives at most 64 MiB at a time, and less beside other large requests. Beyond 1 MiB, the answer comes in chunks.
`

test('the page of differences is up to date', async () => {
  const page = `${intro}\n${differencesTables()}\n`
  await expect(page).toMatchFileSnapshot(`${root}docs/reference/http-differences.md`)
})
