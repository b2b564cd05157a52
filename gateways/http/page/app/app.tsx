// The whole page: the login form, or the frame with the page of the address.

import { useSignalEffect } from '@preact/signals'
import type { VNode } from 'preact'
import { useEffect } from 'preact/hooks'
import { session } from '../api/client.ts'
import { forget } from '../api/live.ts'
import { watchToken } from '../api/single-sign-on.ts'
import { Notes } from '../parts/notice.tsx'
import { Frame } from './frame.tsx'
import { Login } from './login.tsx'
import { PageView } from './page-view.tsx'
import { Palette, watchPaletteKeys } from './palette.tsx'
import { watchSessionEnd } from './session-end.ts'

export function App(): VNode {
  useEffect(watchSessionEnd, [])
  useEffect(watchToken, [])
  useEffect(watchPaletteKeys, [])
  useSignalEffect(() => {
    if (session.value === undefined) forget()
  })
  if (session.value === undefined) return <Login />
  return (
    <>
      <Frame>
        <PageView />
      </Frame>
      <Palette />
      <Notes />
    </>
  )
}
