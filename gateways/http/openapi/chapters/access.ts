// Describes the endpoints of users, permissions and limits.

import type { Chapter, Operation } from '../operation.ts'
import { conditional, does, lists, listsAll, sets, shows } from '../operation.ts'
import { allFields, fields, flag, integer, listOf, named, table, text, told } from '../schema.ts'

const patterns = {
  configure: told(
    text,
    'a regular expression for the names of what the user may declare and delete',
  ),
  write: told(text, 'the same for what the user may publish and bind to'),
  read: told(text, 'the same for what the user may consume and bind from'),
}
const topicPatterns = {
  exchange: told(text, 'a topic exchange'),
  write: told(text, 'a regular expression for the routing keys of messages'),
  read: told(text, 'the same for the binding keys of queues'),
}
const limit = fields({ value: told(integer, 'a negative number means no limit') }, ['value'])
const lockout =
  'With the header `X-Keep-Administrator: true`, no administrator would be left who can log in'
const guarded = { refusals: { 412: lockout } }
const vhostLimits = 'The limits are `max-connections` and `max-queues`.'
const userLimits = 'The limits are `max-connections` and `max-channels`.'

export const access: Chapter = {
  name: 'Users and permissions',
  about: 'Who can log in, and what they may do in each virtual host.',
  schemas: {
    User: fields({
      name: text,
      password_hash: text,
      has_password: flag,
      hashing_algorithm: text,
      tags: listOf(text),
      limits: table,
    }),
    Permission: fields({ user: text, vhost: text, configure: text, write: text, read: text }),
    TopicPermission: fields({
      user: text,
      vhost: text,
      exchange: text,
      write: text,
      read: text,
    }),
  },
  operations: {
    'GET /users': lists('Lists users', named('User')),
    'GET /users/without-permissions': lists(
      'Lists users who have permissions in no virtual host',
      named('User'),
    ),
    'GET /users/:user': shows('Shows a user', named('User')),
    'PUT /users/:user': sets(
      'Makes or changes a user',
      fields(
        {
          password: told(
            text,
            'without it and without `password_hash`, nobody can log in by password',
          ),
          password_hash: told(text, 'in place of `password`, as another broker tells it'),
          hashing_algorithm: text,
          password_expires_at: told({}, 'a time of ISO 8601, or null for never'),
          tags: told({}, 'a list, or a text with commas: `administrator`, `monitoring`, ...'),
          limits: told(table, 'by name; those that are left out stay'),
          permissions: told(
            table,
            'of a new user: by virtual host, as `PUT /permissions` has them',
          ),
        },
        ['tags'],
      ),
      { refusals: { 412: `${conditional.refusals?.[412]}. ${lockout}` } },
    ),
    'GET /users/:user/passwords': {
      summary: 'Lists the additional passwords of a user',
      answers: { 200: listOf(fields({ name: text, expires_at: {} })) },
    },
    'PUT /users/:user/passwords/:name': sets(
      'Gives a user an additional password',
      fields({
        password: told(text, 'without it, a random one is made, and returned once as `password`'),
        expires_at: told({}, 'a time of ISO 8601, or null for never'),
      }),
      conditional,
    ),
    'DELETE /users/:user/passwords/:name': does('Deletes an additional password', guarded),
    'DELETE /users/:user': does('Deletes a user', guarded),
    'POST /users/bulk-delete': does('Deletes several users', {
      body: fields({ users: listOf(text) }, ['users']),
    }),
    'GET /whoami/permissions': listsAll(
      'Lists the permissions of the user who asks',
      named('Permission'),
    ),
    'GET /permissions': listsAll('Lists permissions', named('Permission')),
    'GET /users/:user/permissions': listsAll(
      'Lists the permissions of a user',
      named('Permission'),
    ),
    'GET /vhosts/:vhost/permissions': listsAll(
      'Lists the permissions in a virtual host',
      named('Permission'),
    ),
    'GET /permissions/:vhost/:user': shows(
      'Shows the permissions of a user in a virtual host',
      named('Permission'),
    ),
    'PUT /permissions/:vhost/:user': sets(
      'Sets the permissions of a user in a virtual host',
      allFields(patterns),
      conditional,
    ),
    'DELETE /permissions/:vhost/:user': does('Takes a user all permissions in a virtual host'),
    'GET /topic-permissions': listsAll('Lists topic permissions', named('TopicPermission')),
    'GET /users/:user/topic-permissions': listsAll(
      'Lists the topic permissions of a user',
      named('TopicPermission'),
    ),
    'GET /vhosts/:vhost/topic-permissions': listsAll(
      'Lists the topic permissions in a virtual host',
      named('TopicPermission'),
    ),
    'PUT /topic-permissions/:vhost/:user': sets(
      'Sets which routing keys a user may use with a topic exchange',
      allFields(topicPatterns),
      conditional,
    ),
    ...topicPermissionsAt('/topic-permissions/:vhost/:user', 'in a virtual host'),
    ...topicPermissionsAt('/topic-permissions/:vhost/:user/:exchange', 'for an exchange'),
    'GET /vhost-limits': lists('Lists the limits of virtual hosts', limitsOf('vhost')),
    'GET /vhost-limits/:vhost': lists('Lists the limits of a virtual host', limitsOf('vhost')),
    'PUT /vhost-limits/:vhost/:name': does('Sets a limit of a virtual host', {
      description: vhostLimits,
      body: limit,
      ...conditional,
    }),
    'DELETE /vhost-limits/:vhost/:name': does('Takes a limit of a virtual host away'),
    'GET /user-limits': lists('Lists the limits of users', limitsOf('user')),
    'GET /user-limits/:user': lists('Lists the limits of a user', limitsOf('user'), {
      rights: 'for other users than oneself the tag `monitoring`',
    }),
    'PUT /user-limits/:user/:name': does('Sets a limit of a user', {
      description: userLimits,
      body: limit,
      ...conditional,
    }),
    'DELETE /user-limits/:user/:name': does('Takes a limit of a user away'),
  },
}

function topicPermissionsAt(path: string, where: string): Record<string, Operation> {
  return {
    [`GET ${path}`]: listsAll(
      `Lists the topic permissions of a user ${where}`,
      named('TopicPermission'),
    ),
    [`DELETE ${path}`]: does(`Takes a user the topic permissions ${where}`),
  }
}

function limitsOf(kind: 'vhost' | 'user'): Chapter['operations'][string]['body'] & object {
  return fields({ [kind]: text, value: told(table, 'limits by their names') })
}
