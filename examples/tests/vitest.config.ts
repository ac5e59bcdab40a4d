// Needed only in this checkout, where `klamm` is linked TypeScript source: Node loads it several
// times faster than Vite transforms it. Vitest leaves an installed package to Node anyway.

import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: { server: { deps: { external: [/\/packages\/\w+\/src\//] } } },
})
