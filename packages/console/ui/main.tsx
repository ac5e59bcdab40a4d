// The entry point of the console's page.

import { render } from 'preact'
import { App } from './app.tsx'
import { applyTheme } from './lib/theme.ts'

applyTheme()
render(<App />, document.getElementById('app') ?? document.body)
