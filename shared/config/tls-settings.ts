// The settings that several groups of TLS options have alike, a part of the table in schema.ts.

import { securitySettings } from './security-settings.ts'

/** The listeners that can have a certificate and options of their own, in place of `ssl_options`. */
export const webTlsGroups = [
  'management.ssl',
  'prometheus.ssl',
  'web_mqtt.ssl',
  'web_stomp.ssl',
] as const
export type WebTlsGroup = (typeof webTlsGroups)[number]
export type TlsGroup = WebTlsGroup | 'ssl_options'

export const webTlsOptions = [
  'certfile',
  'keyfile',
  'password',
  'cacertfile',
  'verify',
  'fail_if_no_peer_cert',
  'crlfile',
  'versions',
  'ciphers',
] as const

const ip = {
  type: 'string',
  default: '',
  doc: 'Address for the ports of these listeners that are given without one.',
} as const

type WebTlsSettings = Record<`${WebTlsGroup}.ip`, typeof ip> & {
  readonly [Option in (typeof webTlsOptions)[number] as `${WebTlsGroup}.${Option}`]: (typeof securitySettings)[`ssl_options.${Option}`]
}

export const webTlsSettings: WebTlsSettings = Object.fromEntries(
  webTlsGroups.flatMap((group) => [
    [`${group}.ip`, ip],
    ...webTlsOptions.map((option) => {
      const doc = `As \`ssl_options.${option}\`, for [these listeners alone](../operate/tls.md#another-certificate-for-http).`
      return [`${group}.${option}`, { ...securitySettings[`ssl_options.${option}`], doc }]
    }),
  ]),
)

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/** A setting `versions` as the options of Node.js. */
export function versionRange(
  versions: readonly string[],
): Record<'minVersion' | 'maxVersion', TlsVersion> {
  return {
    minVersion: versions.includes('tlsv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    maxVersion: versions.includes('tlsv1.3') ? 'TLSv1.3' : 'TLSv1.2',
  }
}
