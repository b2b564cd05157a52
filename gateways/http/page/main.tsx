// The management page begins here.

import { render } from 'preact'
import { returnFromProvider } from './api/single-sign-on.ts'
import { App } from './app/app.tsx'

const place = document.getElementById('page')
if (place !== null) void returnFromProvider().then(() => render(<App />, place))
