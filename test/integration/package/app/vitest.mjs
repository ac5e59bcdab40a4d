// A vitest test file for the default configuration, with `--globals`.

/* global test, expect */

import * as klamm from 'klamm'
import { scenario } from './scenario.cjs'

test('three brokers', async () => {
  expect(await scenario(klamm, { mode: 'inline' })).toEqual(['before', 'after'])
})
