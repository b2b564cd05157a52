// Keeps secrets out of what is printed.

export const hidden = '********'

const secretParameter = /([?&][\w.-]{0,40}(?:password|secret|token|key|sig|signature)=)[^\s&"']+/gi
/** Passwords in base64 often have a slash that nobody has encoded. A number behind the colon is taken for a port. */
const passwordWithSlash = /(:\/\/[^\s/:[]*:)(?!\d+[/?#,;"')])[^\s@]{1,256}@/g
/** Unlike the path of a web address, that of a broker hardly ever has an @. So there even the number is no port. */
const passwordLikePort = /((?:amqp|mqtt)s?:\/\/[^\s/:[]*:)\d+\/[^\s@,;"']{0,256}@/g

/** Hides the password or token of every URL in a text, and parameters with names such as `api_key`. */
export function hideUrlSecrets(text: string): string {
  return text
    .replaceAll(passwordWithSlash, `$1${hidden}@`)
    .replaceAll(passwordLikePort, `$1${hidden}@`)
    .replaceAll(/(:\/\/[^\s/:]*:)[^\s/]*@/g, `$1${hidden}@`)
    .replaceAll(/(https?:\/\/)[^\s/:@]+@/g, `$1${hidden}@`)
    .replaceAll(secretParameter, `$1${hidden}`)
}

/**
 * As `hideUrlSecrets`, for the value of a setting. If that is a URL, its end is known, so its password may
 * have spaces. All values of its query are hidden, since a secret can have any name.
 */
export function hideSettingSecrets(value: string): string {
  if (!/^[a-z][a-z\d+.-]*:\/\//i.test(value)) return hideUrlSecrets(value)
  return hideUrlSecrets(value.replace(/^([^/]*\/\/[^/?#:[]*:)[^/?#]*@/, `$1${hidden}@`)).replace(
    /\?.*/s,
    (query) => query.replaceAll(/=[^&]+/g, `=${hidden}`),
  )
}
