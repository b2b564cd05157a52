// Policies, parameters and limits.

import type { Section } from '../request.ts'
import { linesOf } from '../request.ts'

export const policies: Section = {
  name: 'policies',
  lines: linesOf(`
    PUT /vhosts/shop
    PUT /permissions/shop/guest {"configure": ".*", "write": ".*", "read": ".*"}
    GET /policies
    GET /policies/shop
    PUT /policies/shop/short {"pattern": "^orders", "definition": {"max-length": 10}, "apply-to": "queues", "priority": 1}
    PUT /policies/shop/short {"pattern": "^orders", "definition": {"max-length": 20, "message-ttl": 60000}}
    GET /policies/shop/short
    PUT /queues/shop/orders {"durable": true}
    until policy=short GET /queues/shop/orders?columns=name,policy,operator_policy,effective_policy_definition
    GET /policies
    GET /policies/shop
    PUT /policies/shop/bad {"pattern": "^orders"}
    PUT /policies/shop/bad {"definition": {"max-length": 10}}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {}}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {"max-lenght": 10}}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {"max-length": "ten"}}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {"max-length": -1}}
    PUT /policies/shop/bad {"pattern": "(", "definition": {"max-length": 10}}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {"max-length": 10}, "apply-to": "clouds"}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": {"max-length": 10}, "priority": "high"}
    PUT /policies/shop/bad {"pattern": "^orders", "definition": "max-length"}
    PUT /policies/nowhere/short {"pattern": "^orders", "definition": {"max-length": 10}}
    GET /policies/nowhere
    GET /policies/shop/bad
    DELETE /policies/shop/bad
    GET /operator-policies
    PUT /operator-policies/shop/cap {"pattern": ".*", "definition": {"max-length": 15}, "apply-to": "queues"}
    PUT /operator-policies/shop/cap {"pattern": ".*", "definition": {"max-length": 15}, "apply-to": "queues", "priority": 2}
    GET /operator-policies/shop/cap
    GET /operator-policies/shop
    until operator_policy=cap GET /queues/shop/orders?columns=name,policy,operator_policy,effective_policy_definition
    PUT /operator-policies/shop/bad {"pattern": ".*", "definition": {"dead-letter-exchange": "x"}, "apply-to": "queues"}
    GET /operator-policies/shop/bad
    DELETE /operator-policies/shop/cap
    DELETE /operator-policies/shop/cap
    DELETE /policies/shop/short
    DELETE /policies/shop/short
    DELETE /vhosts/shop
  `),
}

export const parameters: Section = {
  name: 'parameters',
  lines: linesOf(`
    PUT /vhosts/shop
    GET /parameters
    PUT /parameters/policy/shop/short {"value": {"pattern": "^orders", "definition": {"max-length": 10}}}
    GET /parameters/unknown
    PUT /parameters/unknown/shop/x {"value": {}}
    GET /parameters/unknown/shop/x
    DELETE /parameters/unknown/shop/x
    GET /global-parameters?columns=name
    GET /global-parameters/internal_cluster_id
    PUT /global-parameters/mqtt_port_to_vhost_mapping {"value": {"1883": "shop"}}
    PUT /global-parameters/mqtt_port_to_vhost_mapping {"value": {"1883": "shop", "8883": "/"}}
    GET /global-parameters/mqtt_port_to_vhost_mapping
    PUT /global-parameters/colour {"value": "green"}
    GET /global-parameters/colour
    PUT /global-parameters/colour {}
    PUT /global-parameters/colour not json
    DELETE /global-parameters/colour
    DELETE /global-parameters/colour
    GET /global-parameters/colour
    DELETE /global-parameters/mqtt_port_to_vhost_mapping
    DELETE /vhosts/shop
  `),
}

export const limits: Section = {
  name: 'limits',
  lines: linesOf(`
    PUT /vhosts/shop
    PUT /users/ann {"password": "ann", "tags": "management"}
    GET /vhost-limits
    PUT /vhost-limits/shop/max-queues {"value": 1}
    PUT /vhost-limits/shop/max-queues {"value": 2}
    PUT /vhost-limits/shop/max-connections {"value": 100}
    GET /vhost-limits
    GET /vhost-limits/shop
    PUT /vhost-limits/shop/max-queues {"value": "many"}
    PUT /vhost-limits/shop/max-queues {}
    PUT /vhost-limits/shop/max-wishes {"value": 3}
    PUT /vhost-limits/nowhere/max-queues {"value": 1}
    GET /vhost-limits/nowhere
    PUT /vhost-limits/shop/max-connections {"value": -1}
    GET /vhost-limits/shop
    PUT /vhost-limits/shop/max-queues {"value": 0}
    PUT /permissions/shop/guest {"configure": ".*", "write": ".*", "read": ".*"}
    PUT /queues/shop/orders {}
    DELETE /vhost-limits/shop/max-queues
    DELETE /vhost-limits/shop/max-queues
    DELETE /vhost-limits/shop/max-connections
    GET /vhost-limits/shop
    GET /user-limits
    PUT /user-limits/ann/max-connections {"value": -1}
    GET /user-limits/ann
    PUT /user-limits/ann/max-connections {"value": 10}
    PUT /user-limits/ann/max-channels {"value": 20}
    GET /user-limits
    GET /user-limits/ann
    GET /users/ann?columns=name,limits
    PUT /user-limits/ann/max-connections {"value": "many"}
    PUT /user-limits/ann/max-wishes {"value": 3}
    PUT /user-limits/stranger/max-connections {"value": 3}
    GET /user-limits/stranger
    DELETE /user-limits/ann/max-connections
    DELETE /user-limits/ann/max-channels
    GET /user-limits/ann
    DELETE /users/ann
    DELETE /vhosts/shop
  `),
}
