// The form by which one logs in. The address stays, so that one comes to where one wanted to go.

import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { LoginMethods } from '../api/client.ts'
import { logIn, logInByCertificate, loginMethods, sessionEnd } from '../api/client.ts'
import { goToProvider } from '../api/single-sign-on.ts'
import { Form, SelectField, TextField, textIn } from '../parts/form.tsx'
import { Logo } from './logo.tsx'

export function Login(): VNode {
  const [methods, setMethods] = useState<LoginMethods>()
  useEffect(() => {
    void loginMethods().then(setMethods)
  }, [])
  const servers = Object.values(methods?.oauth_resource_servers ?? {})
  const signOn = async (id: string): Promise<void> => {
    const portalUrl = methods?.oauth_resource_servers?.[id]?.portal_url
    if (portalUrl === undefined) await goToProvider(id)
    else location.assign(portalUrl)
  }
  return (
    <main class="login">
      <h1>
        <Logo /> Warren
      </h1>
      {sessionEnd.value !== '' && <p class="notice">{sessionEnd.value}</p>}
      {methods?.certificate_user !== undefined && (
        <Form verb="Use my certificate" act={logInByCertificate}>
          <p>Your certificate names the user {methods.certificate_user}.</p>
        </Form>
      )}
      {methods?.oauth_enabled && (
        <Form
          verb="Use single sign-on"
          act={(fields) => signOn(textIn(fields, 'server') || (servers[0]?.id ?? ''))}
        >
          <p>Log in with the account of your organization.</p>
          {servers.length > 1 && (
            <SelectField
              label="Account for"
              name="server"
              options={servers.map(({ id, label }) => [id, label])}
            />
          )}
        </Form>
      )}
      {methods !== undefined && !methods.oauth_disable_basic_auth && (
        <Form
          verb="Log in"
          act={(fields) => logIn(textIn(fields, 'username'), textIn(fields, 'password'))}
        >
          <TextField
            label="User name"
            name="username"
            autocomplete="username"
            isRequired
            isFocused
          />
          <TextField
            label="Password"
            name="password"
            type="password"
            autocomplete="current-password"
          />
        </Form>
      )}
    </main>
  )
}
