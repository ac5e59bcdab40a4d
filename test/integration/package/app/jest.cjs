// A Jest test file for the default environment.

/* global test, expect */

const { mkdtempSync } = require('node:fs')
const klamm = require('klamm')
const { scenario } = require('./scenario.cjs')

test.concurrent.each(['inline', 'worker'])('three brokers, %s', async mode => {
  const spec = { mode, dataDirectory: mkdtempSync('data-') }
  expect(await scenario(klamm, spec, 'zstd')).toEqual(['before', 'after'])
})
