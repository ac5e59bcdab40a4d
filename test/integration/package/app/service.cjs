// A CommonJS service, which the tests deploy with pnpm and bundle with esbuild.

const { scenario } = require('./scenario.cjs')

scenario(require('klamm'), { mode: 'worker' }).then(values => console.log(values.join()))
