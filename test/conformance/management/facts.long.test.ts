// Holds Warren's HTTP API against what RabbitMQ 4.3.6 has answered to the same requests. The answers
// are recorded: `node dist/management/test/clients/management/main.js record` writes them anew.

import { readFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { clusterLeaders, throughCluster } from '../../support/broker.ts'
import { HttpApi } from '../../support/http-api.ts'
import { describeBrokers } from '../../support/profiles.ts'
import type { ApiDocument } from './facts/described-answers.ts'
import { DescribedAnswers } from './facts/described-answers.ts'
import { unknownDifferences } from './facts/differences.ts'
import type { Recording } from './facts/recorder.ts'
import { record } from './facts/recorder.ts'
import { table } from './facts/table.ts'

describeBrokers(
  'the HTTP API',
  (use) => {
    it('answers as RabbitMQ does, known differences aside, and as its OpenAPI document says', async () => {
      const facts = await readFile(new URL('./facts.json', import.meta.url), 'utf8')
      const { broker } = use()
      const { host, port: amqpPort } = broker
      const document = (await new HttpApi(broker).get('/openapi.json')).body as ApiDocument
      const answers = new DescribedAnswers(document)
      const target = {
        host,
        port: broker.portOf('http'),
        amqpPort,
        patienceMs: 1000,
        onAnswer: answers.check.bind(answers),
      }
      const found = unknownDifferences(JSON.parse(facts) as Recording, await record(target, table))
      // The recording is of a single node, so a cluster has to name other nodes, and more of them.
      const aboutNodes = /GET \/nodes(\?\S+)? body$|[ .](node|members|online)$/
      const namesOtherNodes = (place: string): boolean =>
        throughCluster &&
        (aboutNodes.test(place) || (clusterLeaders > 1 && /[ .]leader$/.test(place)))
      expect(found.filter(({ line, where }) => !namesOtherNodes(`${line} ${where}`))).toEqual([])
      expect([...answers.problems]).toEqual([])
    })
  },
  { listen: ['http'], alone: true, profiles: [{ name: '2 shards', settings: ['shards=2'] }] },
)
