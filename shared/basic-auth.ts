// What the HTTP API and its clients have to agree on about logins by password.

/** The reason in the answer to every password with `management.disable_basic_auth`, be it right or wrong. */
export const basicAuthDisabled = 'HTTP access denied: basic auth disabled'
