// Describes the endpoints of virtual hosts, policies, parameters and definitions.

import type { Chapter, Operation } from '../operation.ts'
import {
  conditional,
  does,
  lists,
  listsAll,
  marked,
  sets,
  shows,
  withHistories,
} from '../operation.ts'
import type { Schema } from '../schema.ts'
import {
  allFields,
  anything,
  fields,
  flag,
  integer,
  listOf,
  named,
  oneOf,
  orNull,
  table,
  text,
  told,
} from '../schema.ts'

const value = fields({ value: told(anything, 'any JSON') }, ['value'])
const importQuery: Readonly<Record<string, Schema>> = {
  plan: told(flag, 'only tell what an import would change'),
  prune: told(flag, 'delete what the file does not have'),
  plan_id: told(
    text,
    'the `id` of a plan: nothing is imported unless it still holds, and only with it are queues changed',
  ),
  background: told(flag, 'answer after half a second, though the import may still be under way'),
}
const importAnswers = {
  200: { anyOf: [named('ImportPlan'), named('Import')] },
  202: named('Import'),
  204: undefined,
  303: undefined,
}

export const settings: Chapter = {
  name: 'Virtual hosts and settings',
  about: 'Virtual hosts, policies, parameters, and files with everything that is declared.',
  schemas: {
    Import: allFields({
      id: integer,
      user: text,
      vhost: orNull(text),
      running: flag,
      done: told(integer, 'changes that are made'),
      left: integer,
      started_at: told(integer, 'milliseconds since 1970'),
      ended_at: orNull(integer),
      error: orNull(text),
      reason: told(orNull(text), 'why it has ended before everything was done'),
      warnings: told(listOf(text), 'what was left out'),
    }),
    VirtualHost: fields({
      name: text,
      description: text,
      tags: listOf(text),
      default_queue_type: text,
      mark: told(text, 'for its deletion; only for a single virtual host'),
      protected_from_deletion: flag,
      migrating: told(flag, 'only while it is moving in from another broker'),
      tracing: flag,
      cluster_state: table,
      messages: integer,
      message_stats: named('MessageStats'),
    }),
    Policy: fields({
      vhost: text,
      name: text,
      pattern: text,
      'apply-to': text,
      definition: table,
      priority: integer,
    }),
    Parameter: fields({ vhost: text, component: text, name: text, value: anything }),
    GlobalParameter: fields({ name: text, value: anything }),
    ImportPlan: allFields({
      id: told(text, 'for `plan_id` of the import'),
      summary: told(table, 'how many things would be added, changed, deleted, and left'),
      changes: listOf(table),
      messages_dropped: told(integer, 'how many the lower limits of changed queues would drop'),
      warnings: listOf(text),
      text: told(text, 'the same for people'),
    }),
  },
  operations: {
    'GET /vhosts': lists('Lists virtual hosts', named('VirtualHost'), withHistories),
    'GET /vhosts/:vhost': shows('Shows a virtual host', named('VirtualHost'), {
      shared: ['columns', 'history'],
    }),
    'PUT /vhosts/:vhost': sets(
      'Makes or changes a virtual host',
      fields({
        description: text,
        tags: told(anything, 'a list, or a text with commas'),
        default_queue_type: oneOf('classic', 'quorum', 'stream'),
        protected_from_deletion: flag,
        tracing: told(flag, 'whether copies of all messages go to `amq.rabbitmq.trace`'),
      }),
      conditional,
    ),
    'DELETE /vhosts/:vhost': does('Deletes a virtual host with all that is in it', {
      query: marked.query,
      refusals: { 412: 'It is protected from deletion, or the mark is that of an earlier one' },
    }),
    'POST /vhosts/:vhost/deletion/protection': does('Protects a virtual host from deletion'),
    'DELETE /vhosts/:vhost/deletion/protection': does('Lets a virtual host be deleted again'),
    'POST /vhosts/:vhost/start/:node': does(
      'Does nothing: a virtual host runs as long as its node',
    ),
    ...policiesAt('/policies', 'policy', 'policies'),
    ...policiesAt('/operator-policies', 'operator policy', 'operator policies'),
    'GET /policy-matches/:vhost': lists(
      'Lists the queues and exchanges that a policy matches, and whether they get it',
      allFields({
        name: text,
        kind: oneOf('queue', 'exchange'),
        type: text,
        applies: flag,
        reason: told(orNull(text), 'why it does not get the policy'),
      }),
      {
        description: 'With `pattern`, the policy need not exist. Nothing is changed.',
        query: {
          policy: told(text, 'the name of the policy'),
          operator: told(flag, 'whether it is an operator policy'),
          applies: told(flag, 'only those that get it, or only the others'),
          pattern: told(text, 'in place of its own'),
          'apply-to': told(text, 'in place of its own'),
          priority: told(integer, 'in place of its own'),
          keys: told(
            text,
            'the keys of its definition with commas between them, in place of its own',
          ),
        },
      },
    ),
    'GET /parameters': lists('Lists parameters', named('Parameter')),
    'GET /parameters/:component': lists('Lists the parameters of a component', named('Parameter')),
    'GET /parameters/:component/:vhost': lists(
      'Lists the parameters of a component in a virtual host',
      named('Parameter'),
    ),
    'GET /parameters/:component/:vhost/:name': shows('Shows a parameter', named('Parameter'), {
      query: { secrets: told(oneOf('masked'), 'with `********` in place of each secret') },
    }),
    'PUT /parameters/:component/:vhost/:name': sets('Sets a parameter', value, {
      ...conditional,
      query: {
        secrets: told(oneOf('masked'), 'keeps the stored secret in place of each `********`'),
      },
    }),
    'DELETE /parameters/:component/:vhost/:name': does('Deletes a parameter'),
    'GET /global-parameters': lists('Lists global parameters', named('GlobalParameter')),
    'GET /global-parameters/:name': shows('Shows a global parameter', named('GlobalParameter')),
    'PUT /global-parameters/:name': sets('Sets a global parameter', value, conditional),
    'DELETE /global-parameters/:name': does('Deletes a global parameter'),
    ...definitionsAt('/definitions', 'everything that is declared'),
    ...definitionsAt('/all-configuration', 'everything that is declared'),
    ...definitionsAt('/definitions/:vhost', 'what is declared in a virtual host'),
    'POST /definitions/plan': {
      summary: 'Tells what the import of a definitions file would change',
      query: { prune: importQuery['prune'] as Schema },
      body: table,
      answers: { 200: named('ImportPlan') },
    },
    'GET /imports': {
      summary: 'Lists the last imports of definitions, and those that are under way',
      answers: { 200: listOf(named('Import')) },
    },
    'GET /imports/:id': {
      summary: 'Shows how far an import has come',
      answers: { 200: named('Import') },
    },
    'DELETE /imports/:id': {
      summary: 'Ends an import; what it has imported stays',
      answers: { 200: named('Import') },
    },
  },
}

function policiesAt(path: string, one: string, many: string): Record<string, Operation> {
  const rights =
    one === 'policy' ? 'the tag `policymaker` or `administrator`' : 'the tag `administrator`'
  return {
    [`GET ${path}`]: listsAll(`Lists ${many}`, named('Policy')),
    [`GET ${path}/:vhost`]: listsAll(`Lists the ${many} of a virtual host`, named('Policy')),
    [`GET ${path}/:vhost/:name`]: shows(`Shows a ${one}`, named('Policy'), { rights }),
    [`PUT ${path}/:vhost/:name`]: sets(
      `Sets a ${one}`,
      fields(
        {
          pattern: told(text, 'a regular expression for the names of queues or exchanges'),
          definition: told(table, 'such as `{"max-length": 1000}`'),
          priority: told(integer, 'of several that match, the highest counts (0)'),
          'apply-to': told(
            text,
            '`all`, `queues`, `classic_queues`, `quorum_queues`, `streams` or `exchanges`',
          ),
        },
        ['pattern', 'definition'],
      ),
      { rights, ...conditional },
    ),
    [`DELETE ${path}/:vhost/:name`]: does(`Deletes a ${one}`, { rights }),
  }
}

function definitionsAt(path: string, what: string): Record<string, Operation> {
  return {
    [`GET ${path}`]: {
      summary: `Exports ${what}`,
      query: {
        columns: told(text, 'only these parts, as `users,queues`'),
        download: told(text, 'the name under which a browser saves the file'),
        secrets: told(
          flag,
          '`false` leaves out users, their permissions, and the passwords of links',
        ),
      },
      answers: { 200: table, 304: undefined },
    },
    [`POST ${path}`]: {
      summary: `Imports ${what}`,
      description:
        'The body is a file as the export gives it, in JSON or YAML, or a form with the field `file`. If it has a fault, nothing changes, and `reason` has a line for each.',
      query: importQuery,
      body: table,
      answers: importAnswers,
      refusals: { 409: 'The plan is another one than `plan_id` names, or the import was ended' },
    },
  }
}
