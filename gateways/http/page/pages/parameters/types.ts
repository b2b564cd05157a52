// A parameter as the API tells of it, and its path there.

import { pathOf } from '../../api/client.ts'

export interface Parameter {
  readonly name: string
  readonly value: unknown
  /** Global parameters have neither component nor virtual host. */
  readonly component?: string
  readonly vhost?: string
}

export function parameterPath({ component, name, vhost }: Omit<Parameter, 'value'>): string {
  return component === undefined || vhost === undefined
    ? `global-parameters/${pathOf(name)}`
    : `parameters/${pathOf(component, vhost, name)}`
}

/** A value as JSON, without what others should not read on the screen. */
export function shownValue(value: unknown): string {
  return JSON.stringify(value, (key, each) => {
    if (key.endsWith('secret') || key === 'dest-headers') return '…'
    return key.endsWith('uri') ? [each].flat().map(String).map(shownUri).join(' ') : each
  })
}

/** Credentials and query are left out, and so is the path of a webhook, which often has a token. */
function shownUri(uri: string): string {
  return uri
    .replace(/\/\/[^/?]*@/, '//')
    .replace(/\?.*/s, '')
    .replace(/^(https?:\/\/[^/]*).*/s, '$1')
}
