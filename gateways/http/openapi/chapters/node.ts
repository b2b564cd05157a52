// Describes the endpoints of the node: how it does, and who asks.

import type { Chapter, Operation } from '../operation.ts'
import { does, lists, shows } from '../operation.ts'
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

const feature = fields({ name: text, desc: text, doc_url: text, state: text })
const memory = allFields({ memory: told(anything, 'by what it is used for') })

export const node: Chapter = {
  name: 'Node',
  about: 'What the broker is, how it does, and how it is configured.',
  schemas: {
    Overview: fields({
      product_name: text,
      product_version: text,
      rabbitmq_version: told(text, 'the version of RabbitMQ whose API this is'),
      cluster_name: text,
      cluster_tags: table,
      node_tags: table,
      node: text,
      message_stats: named('MessageStats'),
      queue_totals: table,
      object_totals: table,
      listeners: told(listOf(table), 'only for the tags monitoring and administrator'),
      exchange_types: listOf(table),
    }),
    Node: fields({
      name: text,
      running: flag,
      uptime: told(integer, 'in milliseconds'),
      mem_used: integer,
      mem_limit: integer,
      mem_alarm: flag,
      disk_free: integer,
      disk_total: told(integer, 'the size of the file system with the data'),
      disk_free_limit: integer,
      disk_free_alarm: flag,
      fd_used: integer,
      fd_total: orNull(integer),
      processors: integer,
      log_files: listOf(text),
      standby: told(
        fields({ connected: flag, lag_seconds: told(anything, 'null if no copy is known') }),
        'only with `standby.listen`, and in a cluster only of the leader',
      ),
      being_drained: flag,
      cluster_role: told(
        oneOf('leader', 'follower', 'down'),
        'in shard group 0, whose leader answers this API',
      ),
      cluster_groups: told(listOf(integer), 'the shard groups that it leads'),
      cluster_replicas: told(listOf(integer), 'the shard groups that it holds'),
      cluster_replicas_in_sync: told(listOf(integer), 'those in which it counts for the majority'),
      cluster_zone: told(text, 'its tag `zone`'),
      cluster_problem: told(text, 'why it could not take over'),
      cluster_in_service: told(flag, 'it takes clients'),
      cluster_leaving: told(flag, 'it gives away its replicas, and is then removed'),
      cluster_favoured: told(flag, 'the leads were moved to it, so they are not spread again'),
      replication_lag: told(integer, 'in blocks of the replication log'),
      cluster_waiting_nodes: told(listOf(text), 'only of the leader: the nodes that wait to join'),
      cluster_leaders_even: told(flag, 'only of the leader: no move of a lead would even them out'),
      cluster_resizing: told(flag, 'only of the leader: not all replicas are where they belong'),
      cluster_move: told(
        fields(
          {
            group: integer,
            from: text,
            to: text,
            waits_for: text,
            moves_left: integer,
            text: told(text, 'all that, for people'),
          },
          ['waits_for', 'moves_left', 'text'],
        ),
        'while `cluster_resizing` is true: the move of a replica that is under way',
      ),
    }),
    Problem: fields({
      code: told(text, 'the kind of problem'),
      severity: text,
      text: told(text, 'a sentence for people'),
      object: fields({ type: text, user: text, vhost: text, name: text }, ['type', 'name']),
      client: told(fields({ connection: text, user: text }), 'the client that causes it'),
      since: told(integer, 'milliseconds since 1970'),
      remedy: fields({ text, request: told(table, 'the request to this API that helps') }, [
        'text',
      ]),
    }),
    Limit: fields({
      scope: oneOf('node', 'vhost', 'user'),
      owner: told(text, 'the virtual host or the user; empty for the node'),
      name: told(text, 'the name of the limit, or of the setting of the node'),
      max: integer,
      used: integer,
      refused: told(integer, 'how often it has refused since its last pause of 10 minutes'),
    }),
    LoginAttempts: fields({
      remote_address: text,
      username: text,
      protocol: text,
      auth_attempts: integer,
      auth_attempts_failed: integer,
      auth_attempts_succeeded: integer,
    }),
  },
  operations: {
    'GET /overview': shows('Shows the broker at a glance', named('Overview'), {
      query: { vhost: told(text, 'counts only what is in this virtual host') },
      shared: ['columns', 'history'],
    }),
    'GET /limits': lists(
      'Lists the limits that can refuse clients, with their use',
      named('Limit'),
      {
        query: { scope: oneOf('node', 'vhost', 'user'), owner: text },
        rights: 'the tag monitoring for those of the node and of other users',
      },
    ),
    'GET /problems': lists('Tells what is wrong now, and what helps', named('Problem')),
    'GET /nodes': {
      summary: 'Lists the nodes',
      shared: ['columns'],
      answers: { 200: listOf(named('Node')) },
    },
    'GET /nodes/:node': shows('Shows a node', named('Node')),
    'GET /nodes/:node/memory': {
      summary: 'Shows what memory is used for',
      answers: { 200: memory },
    },
    'GET /nodes/:node/memory/relative': {
      summary: 'Shows what memory is used for, in percent',
      answers: { 200: memory },
    },
    'PUT /nodes/:node/drain': does('Closes the clients of a cluster node, and moves the lead away'),
    'DELETE /nodes/:node/drain': does('Lets a drained node take clients again'),
    'PUT /nodes/:node/leadership': does(
      'Lets a node lead all shard groups that it holds, until a rebalance or its restart',
    ),
    'PUT /nodes/:node/membership': does(
      'Adds a node that waits to join, and answers before it has its replicas',
    ),
    'DELETE /nodes/:node/membership': does(
      'Removes a node from the cluster, and answers before its replicas have moved',
    ),
    'PUT /nodes/:node/settings/:key': does(
      'Sets log.level, vm_memory_high_watermark.* or disk_free_limit.* until the node is started again',
      { body: allFields({ value: text }) },
    ),
    'POST /nodes/:node/reload': {
      summary: 'Makes a node read its configuration again, and tells what that has changed',
      answers: {
        200: allFields({
          applied: listOf(text),
          needs_restart: listOf(text),
          kept: listOf(text),
          warnings: listOf(text),
        }),
      },
    },
    'POST /nodes/:node/reopen-logs': does('Makes a node open its log files again'),
    'GET /cluster-name': {
      summary: 'Shows the name of the cluster',
      answers: { 200: allFields({ name: text }) },
    },
    'PUT /cluster-name': does('Names the cluster', { body: allFields({ name: text }) }),
    'POST /tls/reload': does('Makes all listeners read their certificate files again'),
    'GET /config/effective': {
      summary: 'Shows every setting and its value',
      answers: { 200: text },
      answerType: 'text/plain',
    },
    'GET /feature-flags': lists('Lists feature flags', feature),
    'PUT /feature-flags/:name/enable': does('Does nothing: all feature flags are enabled'),
    'GET /deprecated-features': lists('Lists deprecated features', feature),
    'GET /deprecated-features/used': lists('Lists deprecated features that are in use', feature),
    'GET /extensions': {
      summary: 'Lists extensions of the management page, of which there are none',
      answers: { 200: listOf(table) },
    },
    'DELETE /reset': does('Forgets the rates of all counters'),
    'DELETE /reset/:node': does('Forgets the rates of all counters'),
    'POST /rebalance/queues': does(
      'Spreads the leaders of the groups of shards evenly over the nodes',
    ),
    'GET /events': {
      summary: 'Tells what happens, as it happens',
      query: {
        rates: told(
          text,
          'also tells each second how fast messages pass: `overview` or `queues/%2F/orders`',
        ),
      },
      description:
        "Server-sent events for `curl -N` or `EventSource`: what is declared, deleted and set, what clients open and close, and alarms. They have the names of RabbitMQ's event exchange.",
      answers: { 200: text },
      answerType: 'text/event-stream',
    },
    'GET /openapi.json': { summary: 'Describes this API', answers: { 200: table } },
    'GET /index.html': {
      summary: 'Shows this page',
      answers: { 200: text },
      answerType: 'text/html',
    },
    'GET /': { summary: 'Leads to this page', answers: { 301: undefined } },
  },
}

export const session: Chapter = {
  name: 'Login',
  about: 'Who asks, and how logins went.',
  operations: {
    'GET /whoami': shows('Shows who asks', fields({ name: text, tags: listOf(text) })),
    'GET /version': { summary: 'Shows the version of the API', answers: { 200: text } },
    'GET /auth': { summary: 'Shows how the management page logs in', answers: { 200: table } },
    'POST /auth/oauth/authorize': {
      summary: 'Begins a login by the identity provider, with PKCE',
      bodyType: 'application/x-www-form-urlencoded',
      body: {
        ...fields({ redirect_uri: text, resource_server: text }),
        required: ['redirect_uri'],
      },
      answers: { 200: fields({ url: text, state: text, code_verifier: text, logout_url: text }) },
    },
    'POST /auth/oauth/token': {
      summary: 'Redeems an authorization code or a refresh token at the identity provider',
      bodyType: 'application/x-www-form-urlencoded',
      body: fields({
        grant_type: text,
        code: text,
        code_verifier: text,
        redirect_uri: text,
        refresh_token: text,
        resource_server: text,
        iss: text,
      }),
      answers: { 200: table },
    },
    'POST /login': {
      summary: 'Logs in by form, as the management page does',
      bodyType: 'application/x-www-form-urlencoded',
      body: allFields({ username: text, password: text }),
      answers: {
        200: allFields({
          token: told(
            allFields({ type: text, value: text }),
            'send it as `Authorization: TYPE VALUE`',
          ),
          user: table,
        }),
      },
    },
    'DELETE /login': does('Ends the token of `POST /login` that is in `Authorization`'),
    'POST /auth/hash_password': {
      summary: 'Hashes a password, for a definitions file',
      body: allFields({ password: text }),
      answers: { 200: allFields({ ok: text }) },
    },
    'GET /auth/hash_password/:password': {
      summary: 'Hashes a password that is in the path, where proxies may log it',
      answers: { 200: allFields({ ok: text }) },
    },
    'GET /auth/local-token': {
      summary: 'Shows in which file the token for operators on this machine is',
      description:
        'The file can be read by the user of the broker and by root. Who sends `Authorization: LocalToken TOKEN` from this machine may do everything. Through a proxy, and for other machines, neither exists. By `proof`, which answers the header `X-Challenge`, the command line knows that the broker with that token listens at this address.',
      answers: { 200: allFields({ file: text, proof: text }), 404: named('Error') },
    },
    'GET /auth/throttled': {
      summary: 'Lists up to 100 addresses and users that have had too many wrong passwords lately',
      answers: {
        200: allFields({
          refused: told(integer, 'all throttled logins since the start'),
          items: listOf(
            fields({
              address: text,
              user: text,
              failures: integer,
              refused: integer,
              retry_after: told(integer, 'seconds'),
            }),
          ),
        }),
      },
    },
    'DELETE /auth/throttled': does('Lets all who are throttled try again'),
    ...attemptsAt('/auth/attempts/:node', 'by protocol'),
    ...attemptsAt('/auth/attempts/:node/source', 'by address and user'),
  },
}

const healthy: Schema = fields({ status: oneOf('ok'), reason: text }, ['status'])
const unhealthy: Schema = fields({ status: oneOf('failed'), reason: text }, ['status', 'reason'])

export const health: Chapter = {
  name: 'Health checks',
  about: 'Each answers with status 200 if all is well, and with 503 and a reason if not.',
  operations: {
    ...checks('/health/checks', {
      alarms: 'whether memory or disk run short on any node',
      'local-alarms': 'whether memory or disk run short on this node',
      'certificate-expiration/:within/:unit': 'whether TLS certificates are valid for that time',
      'port-listener/:port': 'whether something listens on a port',
      'protocol-listener/:protocols': 'whether protocols are served, as `amqp,mqtt`',
      'virtual-hosts': 'whether all virtual hosts run',
      'quorum-queues-without-elected-leaders/all-vhosts': 'whether all quorum queues have a leader',
      'quorum-queues-without-elected-leaders/all-vhosts/pattern/:pattern':
        'whether quorum queues with such names have a leader',
      'quorum-queues-without-elected-leaders/vhost/:vhost':
        'whether the quorum queues of a virtual host have a leader',
      'quorum-queues-without-elected-leaders/vhost/:vhost/pattern/:pattern':
        'whether the quorum queues of a virtual host with such names have a leader',
      'node-is-quorum-critical': 'whether queues would stop without this node',
      'metadata-store/initialized': 'whether declarations can be stored',
      'metadata-store/initialized/with-data': 'whether there is any virtual host',
      'is-in-service': 'whether the node serves clients, and is not about to stop',
      'below-node-connection-limit': 'whether the node takes further connections',
      'ready-to-serve-clients': 'whether clients of AMQP can connect',
      'node-is-in-sync': 'whether the node has all data, and so counts for the majority',
      'reached-target-cluster-size': 'whether all nodes of the cluster are there',
    }),
    ...checks('', {
      'healthchecks/node': 'whether memory or disk run short',
      'healthchecks/node/:node': 'whether memory or disk run short on a node',
      'aliveness-test/:vhost': 'whether the user can connect to a virtual host',
    }),
  },
}

function checks(folder: string, all: Readonly<Record<string, string>>): Record<string, Operation> {
  return Object.fromEntries(
    Object.entries(all).map(([path, what]) => [
      `GET ${folder}/${path}`,
      { summary: `Checks ${what}`, answers: { 200: healthy, 503: unhealthy } },
    ]),
  )
}

function attemptsAt(path: string, by: string): Record<string, Operation> {
  return {
    [`GET ${path}`]: {
      summary: `Counts logins and refusals ${by}`,
      answers: { 200: listOf(named('LoginAttempts')) },
    },
    [`DELETE ${path}`]: does('Forgets the counts of logins'),
  }
}
