// The management page begins here.

import { render } from 'preact'
import { arriveFromPortal } from './api/portal-sign-on.ts'
import { returnFromProvider } from './api/single-sign-on.ts'
import { App } from './app/app.tsx'

const place = document.getElementById('page')
if (place !== null)
  void returnFromProvider()
    .then(arriveFromPortal)
    .then(() => render(<App />, place))
