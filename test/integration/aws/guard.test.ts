// The guard replaces the AWS settings of the user who runs the tests, and reports stray requests.

import { expect, onTestFinished, test, vi } from 'vitest'
import { credentials, guardAws } from './guard.ts'

test("the user's AWS variables are removed, and restored afterwards", async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'OTHER')
  vi.stubEnv('AWS_PROFILE', 'other')
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', 'http://127.0.0.1:1')
  const before = { ...process.env }
  {
    await using aws = await guardAws()
    expect({ ...process.env }).toEqual(aws.env)
    expect(aws.env).not.toHaveProperty('AWS_PROFILE')
    expect(aws.env).not.toHaveProperty('AWS_CONTAINER_CREDENTIALS_FULL_URI')
    expect(aws.env).toMatchObject({
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_EC2_METADATA_SERVICE_ENDPOINT: aws.url,
    })
  }
  expect({ ...process.env }).toEqual(before)
})

test('disposing of the guard throws if its stub server received a request', async () => {
  const aws = await guardAws()
  expect(aws.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
  expect((await fetch(`${aws.url}/stray`)).status).toBe(403)
  await expect(aws[Symbol.asyncDispose]()).rejects.toThrow('GET /stray')
})
