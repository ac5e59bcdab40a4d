// How a backup reaches S3 on the platforms that services run on: roles, keys that expire, proxies,
// and services with rules of their own. Every server is a mock on loopback.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import type { BackupOptions } from '@klamm/cluster'
import { backupInFile } from '@klamm/node/config/backup-option'
import { openObjectStore } from '@klamm/node/objects/open-object-store'
import { containerUrl } from '@klamm/node/objects/s3/role-credentials'
import { variablesIn } from '@klamm/node/objects/s3/variables'
import { describe, expect, test } from 'vitest'
import { credentials, guardAws, region } from '../aws/guard.ts'
import { authority, signed } from '../certificates.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'
import { keyIdOf, type Mock, mock, mockProxy, mockS3, type Reply, refusal } from './aws-mocks.ts'

type Env = Record<string, string>

const root = temporaryDirectory()

const { signal } = new AbortController()
const url = 's3://bucket/orders'
const secret = 'made-up/secret+1'
const always = { AWS_REGION: region, AWS_EC2_METADATA_DISABLED: 'true' }
const staticKeys = { AWS_ACCESS_KEY_ID: 'STATIC', AWS_SECRET_ACCESS_KEY: secret }
const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString()
const json = (id: string, Expiration = inAnHour()) =>
  JSON.stringify({ AccessKeyId: id, SecretAccessKey: secret, Token: `token-${id}`, Expiration })
const ini = (id: string, name = 'default') =>
  `[${name}]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n`

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(root, name), content)
  return join(root, name)
}

/** Returns a function that puts an object, and resolves with the request that S3 saw. */
function putter(s3: Mock, env: Env, options: Partial<BackupOptions> = {}) {
  const variables = { ...always, AWS_ENDPOINT_URL: s3.url, ...env }
  const store = openObjectStore({ url, ...options }, variables, { firstBackoffMs: 1 })
  return async () => {
    await store.put('k', new Uint8Array(1), signal)
    return s3.seen.at(-1)!
  }
}

describe('the role of a container', () => {
  test("ECS's relative URI names its link-local address, and no other host", () => {
    const urlOf = (path: string) =>
      containerUrl(variablesIn({ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: path }))?.href
    expect(urlOf('/v2/credentials/1')).toBe('http://169.254.170.2/v2/credentials/1')
    expect(() => urlOf('@example.test/')).toThrow('must start with /')
    expect(containerUrl(variablesIn({}))).toBeUndefined()
  })

  test('a full URI without TLS must be local', () => {
    const urlOf = (uri: string) =>
      containerUrl(variablesIn({ AWS_CONTAINER_CREDENTIALS_FULL_URI: uri }))
    for (const host of ['169.254.170.23', '[fd00:ec2::23]', 'localhost']) {
      expect(urlOf(`http://${host}/v1/credentials`)?.hostname).toBe(host)
    }
    for (const uri of [
      'http://example.test/',
      'http://127.0.0.1.example.test/',
      '/v1',
      'ftp://localhost',
    ]) {
      expect(() => urlOf(uri)).toThrow('must be an HTTPS URL')
    }
  })

  test('keys are kept, and renewed with the current token when S3 calls them expired', async () => {
    let current = 'FIRST'
    const s3 = await mockS3(each =>
      keyIdOf(each) === current ? undefined : refusal(400, 'ExpiredToken'),
    )
    const agent = await mock(() => [200, json(current)])
    const put = putter(s3, {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${agent.url}/v1/credentials`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file('pod-token', 'one\n'),
    })
    await Promise.all([put(), put()])
    expect((await put()).headers['x-amz-security-token']).toBe('token-FIRST')
    current = 'SECOND'
    file('pod-token', 'two')
    expect(keyIdOf(await put())).toBe('SECOND')
    expect(agent.seen.map(({ headers }) => headers.authorization)).toEqual(['one', 'two'])
  })

  test('keys are renewed before they expire, and stay in use while that fails', async () => {
    const soon = new Date(Date.now() + 59_000).toISOString()
    const replies: Reply[] = [[500], [200, json('FIRST', soon)], [200, json('SECOND', soon)], [500]]
    const agent = await mock(() => replies.shift() ?? [500])
    const put = putter(await mockS3(), { AWS_CONTAINER_CREDENTIALS_FULL_URI: agent.url })
    expect([await put(), await put(), await put()].map(keyIdOf)).toEqual([
      'FIRST',
      'SECOND',
      'SECOND',
    ])
    expect(replies).toEqual([])
  })

  test.each<[Reply, string, string]>([
    [[403], 'denied', 'HTTP 403; check the role'],
    [[200, `<html>${secret}`], 'denied', 'its response must be JSON'],
    [[503], 'unavailable', 'credentials endpoint at 127.0.0.1'],
  ])('the reply %j is reported without its body', async (reply, code, text) => {
    const agent = await mock(() => reply)
    const put = putter(await mockS3(), { AWS_CONTAINER_CREDENTIALS_FULL_URI: agent.url })
    const error = await put().catch(each => each)
    expect(error).toMatchObject({ code, message: expect.stringContaining(text) })
    expect(error.message).not.toContain(secret)
  })
})

describe('a web identity', () => {
  const identity = (sts: Mock): Env => ({
    AWS_ENDPOINT_URL_STS: sts.url,
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/orders',
    AWS_WEB_IDENTITY_TOKEN_FILE: file('identity', 'a.b+c&d\n'),
  })

  test('is exchanged for keys at STS', async () => {
    const fields = `<AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>${secret}</SecretAccessKey>
      <SessionToken>a&amp;b</SessionToken><Expiration>${inAnHour()}</Expiration>`
    const sts = await mock(() => [200, `<Result><Credentials>${fields}</Credentials></Result>`])
    const request = await putter(await mockS3(), identity(sts))()
    expect([keyIdOf(request), request.headers['x-amz-security-token']]).toEqual(['ROLE', 'a&b'])
    expect(Object.fromEntries(new URLSearchParams(`${sts.seen[0]?.body}`))).toEqual({
      Action: 'AssumeRoleWithWebIdentity',
      Version: '2011-06-15',
      RoleArn: 'arn:aws:iam::123456789012:role/orders',
      RoleSessionName: 'klamm-backup',
      WebIdentityToken: 'a.b+c&d',
    })
  })

  test('that STS refuses is reported with the next step; keys in variables go first', async () => {
    const [s3, sts] = [await mockS3(), await mock(() => refusal(403, 'AccessDenied'))]
    await expect(putter(s3, identity(sts))()).rejects.toThrow("the role's trust policy")
    expect(keyIdOf(await putter(s3, { ...identity(sts), ...staticKeys })())).toBe('STATIC')
    expect(() => putter(s3, { ...identity(sts), AWS_ROLE_ARN: '' })).toThrow('needs AWS_ROLE_ARN')
  })
})

describe('a file or a command', () => {
  test.each<[string, string | Buffer, Env?]>([
    ['the default section', ini('OTHER', 'other') + ini('KEY')],
    ['the section of AWS_PROFILE', ini('OTHER') + ini('KEY', 'backup'), { AWS_PROFILE: 'backup' }],
    ['its only section', ini('KEY', 'profile backup')],
    ['UTF-16 and CRLF', Buffer.from(`\ufeff${ini('KEY').replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['JSON with a byte order mark', `\ufeff${json('KEY')}`],
    ['the output of assume-role', `{ "Credentials": ${json('KEY')} }`],
  ])('keys are read from %s', async (_, content, env = {}) => {
    const credentialsFile = file('keys', content)
    expect(
      keyIdOf(await putter(await mockS3(), { ...staticKeys, ...env }, { credentialsFile })()),
    ).toBe('KEY')
  })

  test.each([
    ['', 'has no section [default]'],
    [`AWS_SECRET_ACCESS_KEY=${secret}`, 'line 1 must be a section header'],
    ['[default]\naws_access_key_id = KEY', 'has no aws_secret_access_key'],
    [`{ "SecretAccessKey": "${secret}"`, 'must be JSON'],
    [json('KEY', 'soon'), 'must have an Expiration such as'],
  ])('the file %j is refused without its contents', async (content, text) => {
    const put = putter(await mockS3(), {}, { credentialsFile: file('bad-keys', content) })
    const { message } = await put().catch(error => error)
    expect(message).toContain(text)
    expect(message).not.toContain(secret)
  })

  test('a command that fails is reported without its output', async () => {
    const credentialsCommand = `echo ${secret}; echo ${secret} >&2; exit 3`
    await expect(putter(await mockS3(), {}, { credentialsCommand })()).rejects.toThrow(
      /^backup.credentialsCommand failed: it exited with 3; run it in a shell to see why$/,
    )
  })

  test('no source, or two of them, is an error before any request', async () => {
    const s3 = await mockS3()
    expect(() => putter(s3, {})).toThrow('the role of an EC2 instance are not looked up')
    expect(() => putter(s3, {}, { credentialsFile: 'a', credentialsCommand: 'b' })).toThrow(
      'only one',
    )
  })

  test('a broker process backs up through a rotation of its keys, and the commands read the backup', async () => {
    await using _ = await guardAws()
    let current = 'FIRST'
    const s3 = await mockS3(each =>
      keyIdOf(each) === current ? undefined : refusal(403, 'InvalidAccessKeyId'),
    )
    const path = file('rotated', json(current))
    const backup = { url: `${url}?endpoint=${s3.url}`, credentialsCommand: `cat "${path}"` }
    await using cluster = await testCluster({ zones: 1, mode: 'process', backup })
    const admin = cluster.client().admin()
    await admin.backUpNow()
    current = 'SECOND'
    file('rotated', json(current))
    await admin.createTopics({ topics: [{ topic: 't' }] })
    await admin.backUpNow()
    process.env.KLAMM_BROKER_BACKUP_CREDENTIALS_FILE = path
    const verified = await klamm('backup', 'verify', backup.url).finally(() => {
      delete process.env.KLAMM_BROKER_BACKUP_CREDENTIALS_FILE
    })
    expect(verified).toMatchObject({ code: 0 })
  })
})

describe('other services and networks', () => {
  test('a service that refuses the bucket in the path says so, and gets it in the host name', async () => {
    const s3 = await mockS3(({ headers }) =>
      headers.host === 'bucket.storage.test'
        ? undefined
        : refusal(403, 'SecondLevelDomainForbidden', 'Please use virtual hosted style to access.'),
    )
    const proxy = await mockProxy(s3)
    const options = {
      endpoint: 'http://storage.test',
      proxy: `us%40er:100%@127.0.0.1:${proxy.port}`,
    }
    await expect(putter(s3, staticKeys, options)()).rejects.toThrow('set backup.addressingStyle')
    const put = putter(s3, staticKeys, { ...options, url: `${url}?addressingStyle=virtual` })
    expect([await put(), await put()].map(each => each.url)).toEqual(['/orders/k', '/orders/k'])
    expect(proxy.seen.at(-1)).toMatchObject({
      url: 'bucket.storage.test:80',
      headers: { 'proxy-authorization': `Basic ${btoa('us@er:100%')}` },
    })
    expect(() => putter(s3, staticKeys, { addressingStyle: 'virtual' })).toThrow(
      'needs an endpoint with a host name',
    )
  })

  test('a bucket that demands encryption says so, and gets signed headers on puts only', async () => {
    const header = 'x-amz-server-side-encryption'
    const s3 = await mockS3(({ method, headers }) =>
      (method === 'PUT') === header in headers ? undefined : refusal(403, 'AccessDenied'),
    )
    await expect(putter(s3, staticKeys)()).rejects.toThrow('set backup.serverSideEncryption')
    const store = openObjectStore(`${url}?endpoint=${s3.url}&kmsKeyId=alias/backups`, {
      ...always,
      ...staticKeys,
    })
    await store.putIfAbsent('k', new Uint8Array(1), signal)
    expect(s3.seen.at(-1)?.headers).toMatchObject({
      [header]: 'aws:kms',
      [`${header}-aws-kms-key-id`]: 'alias/backups',
      authorization: expect.stringContaining(`;${header};`),
    })
  })

  test('the proxy of the option is never bypassed, and its password is not shown', async () => {
    const [s3, proxy] = [await mockS3(), await mockProxy()]
    const options = { proxy: `http://ada:hidden@127.0.0.1:${proxy.port}` }
    await expect(putter(s3, staticKeys, options)()).rejects.toThrow(
      /unavailable: the proxy at 127.0.0.1:\d+ opened no tunnel: HTTP 403$/,
    )
    expect(s3.seen).toEqual([])
    expect(backupInFile.safeParse({ url, ...options }).error?.message).toContain('HTTPS_PROXY')
  })

  test('HTTPS_PROXY carries TLS to the store, unless NO_PROXY names it or the proxy fails', async () => {
    const ca = await authority()
    const s3 = await mockS3(undefined, await signed(ca, 'localhost'))
    const [proxy, unused, refusing] = [await mockProxy(s3), await mockProxy(s3), await mockProxy()]
    const inspecting = await mockProxy(
      await mockS3(undefined, await signed(await authority(), 'localhost')),
    )
    const cases = [
      { HTTPS_PROXY: proxy.url, NO_PROXY: 'host,.test' },
      { https_proxy: unused.url, NO_PROXY: 'example.test, localhost' },
      { HTTPS_PROXY: refusing.url },
      { HTTPS_PROXY: inspecting.url },
    ]
    // Only a new process can trust another certificate authority.
    const program = `
      const { openObjectStore } = await import('@klamm/node/objects/open-object-store')
      for (const env of ${JSON.stringify(cases)}) {
        const store = openObjectStore('${url}', { ...process.env, ...env })
        const { signal } = new AbortController()
        for (const key of 'ab') await store.put(key, new Uint8Array(1), signal)
      }`
    const env = {
      ...always,
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_ENDPOINT_URL: `https://localhost:${s3.port}`,
      NODE_EXTRA_CA_CERTS: file('ca.pem', ca.cert),
    }
    const args = ['--input-type=module', '-e', program]
    await execute(process.execPath, args, { env, cwd: import.meta.dirname })
    expect(s3.seen).toHaveLength(8)
    expect(new Set(proxy.seen.map(each => each.url))).toEqual(new Set([`localhost:${s3.port}`]))
    expect([unused.seen.length, refusing.seen.length]).toEqual([0, 1])
  })
})
