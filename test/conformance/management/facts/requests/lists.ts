// Lists that are sorted, cut into pages and searched, and requests that are not what the API expects.

import type { Section } from '../request.ts'
import { linesOf } from '../request.ts'

export const lists: Section = {
  name: 'lists',
  lines: linesOf(`
    PUT /vhosts/shop
    PUT /queues/shop/a1 {"durable": true}
    PUT /queues/shop/a2 {"durable": false}
    PUT /queues/shop/B1 {"durable": true, "arguments": {"x-max-length": 3}}
    PUT /queues/shop/b2 {"durable": true}
    PUT /queues/shop/c1 {"durable": true}
    GET /queues/shop?columns=name
    GET /users/guest/queues?columns=name,vhost
    GET /users/nobody/queues
    GET /queues/shop?columns=name&sort=name&sort_reverse=true
    GET /queues/shop?columns=name,durable&sort=durable
    GET /queues/shop?columns=name,arguments.x-max-length&sort=arguments.x-max-length
    GET /queues/shop?columns=name&sort=colour
    GET /queues/shop?columns=colour
    GET /queues/shop?columns=
    GET /queues/shop?columns=name&page=1&page_size=2
    GET /queues/shop?columns=name&page=3&page_size=2
    GET /queues/shop?columns=name&page=4&page_size=2
    GET /queues/shop?columns=name&page=1
    GET /queues/shop?columns=name&page=0
    GET /queues/shop?columns=name&page=-1&page_size=2
    GET /queues/shop?columns=name&page=one
    GET /queues/shop?columns=name&page=1&page_size=0
    GET /queues/shop?columns=name&page=1&page_size=501
    GET /queues/shop?columns=name&page=1&page_size=some
    GET /queues/shop?columns=name&page_size=2
    GET /queues/shop?columns=name&page=1&name=b
    GET /queues/shop?columns=name&page=1&name=%5Eb&use_regex=true
    GET /queues/shop?columns=name&page=1&name=%5Eb&use_regex=false
    GET /queues/shop?columns=name&page=1&name=(&use_regex=true
    GET /queues/shop?columns=name&page=1&name=b&use_regex=maybe
    GET /queues/shop?columns=name&page=1&name=
    GET /queues/shop?columns=name&page=1&name=none
    GET /queues/shop?columns=name&name=b
    GET /queues/shop?columns=name&page=1&page_size=2&sort=name&sort_reverse=true&pagination=true
    GET /queues/shop?columns=name&disable_stats=true
    GET /queues/shop?columns=name,messages&disable_stats=true&enable_queue_totals=true
    GET /queues?columns=name&page=1&page_size=2
    GET /exchanges/shop?columns=name&page=1&page_size=2
    GET /exchanges?columns=name&page=1&name=topic
    GET /bindings/shop?columns=destination&page=1&page_size=2
    GET /connections?page=1&page_size=2
    GET /channels?page=1&page_size=2
    GET /consumers?page=1&page_size=2
    GET /vhosts?columns=name&page=1&page_size=1
    GET /users?columns=name&page=1&page_size=1
    GET /policies?page=1&page_size=1
    GET /permissions?columns=user&page=1&page_size=1
    DELETE /vhosts/shop
  `),
}

export const methods: Section = {
  name: 'methods and headers',
  lines: linesOf(`
    GET /
    GET /missing
    GET /overview/missing
    status GET /overview/
    GET //overview
    status GET /queues/%2F/
    status GET /queues/%2F/../../users
    GET /queues/%252F
    GET /queues/%zz
    HEAD /overview
    HEAD /queues
    HEAD /queues/%2F/missing
    OPTIONS /overview
    OPTIONS /queues/%2F/missing
    OPTIONS /queues/%2F
    as nobody OPTIONS /overview
    POST /overview {}
    DELETE /overview
    PATCH /queues/%2F/missing {}
    PUT /queues {}
    POST /queues/%2F/missing {}
    DELETE /vhosts
    with accept=text/plain GET /whoami
    with accept=text/html GET /whoami
    with accept=application/json GET /whoami
    with content-type=text/plain PUT /queues/%2F/typed {"durable": true}
    with content-type=application/x-www-form-urlencoded PUT /queues/%2F/typed {"durable": true}
    DELETE /queues/%2F/typed
    with origin=http://elsewhere.example GET /whoami
    with origin=http://elsewhere.example OPTIONS /whoami
    with x-vhost=nowhere GET /queues?columns=name
    with x-vhost=/ GET /queues?columns=name
  `),
}
