import { expect, test } from 'vitest'
import { ConfigError } from './errors.ts'

test('a ConfigError hides the password in an address, and nothing else', () => {
  const { message, stack } = new ConfigError("got 'http://ops:hunter2@a:1' and ops:p@ss@b")
  expect(message).toBe("got 'http://ops:***@a:1' and ops:***@b")
  expect(stack).not.toContain('hunter2')
  const others = "got '1@a:9192,2@b:9192' and https://ops@a:1/@b"
  expect(new ConfigError(others).message).toBe(others)
})
