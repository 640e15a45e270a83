/** Stores as openssl and keytool write them, and subjects as Java spells them. */
import { execFileSync, spawnSync } from 'node:child_process'
import { createHmac, createPrivateKey, pbkdf2Sync, X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { hasCode } from '../../../../lib/index.ts'
import { Der } from '../../../../lib/platform/auth/der.ts'
import { readKeyStore, readTrustStore } from '../../../../lib/platform/auth/key-store.ts'
import { subjectOf } from '../../../../lib/platform/auth/x509-subject.ts'
import { der, makeAuthority, oid, sequence } from '../../../support/certificates.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

const authority = makeAuthority()
const leaf = authority.issue({ commonName: 'server' })
const whole = { key: leaf.key, cert: leaf.cert + authority.cert }
const QUICK_JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

function needs(tool: string, argument: string, output: RegExp): void {
  before(function () {
    if (output.test(String(spawnSync(tool, [argument]).stdout))) return
    console.log(`      skipped: ${tool} (${output.source}) is not installed`)
    this.skip()
  })
}

describe('key stores and trust stores', function () {
  this.timeout(120_000)
  let cwd: string
  beforeEach(() => {
    cwd = testFolder()
    for (const [name, text] of Object.entries({ ...leaf, ca: authority.cert })) writeFileSync(join(cwd, name), text)
  })
  const run = (tool: string, line: string) =>
    execFileSync(tool, line.split(' ').filter(Boolean), { cwd, stdio: 'pipe' })

  describe('in PEM', () => {
    it('may have a BOM, CRLF, indentation, remarks, and blocks on one line', () => {
      const text = `\ufeff${authority.cert.trim()}${leaf.cert}\nBag Attributes\n${leaf.key}`
      expect(readKeyStore(text.replaceAll('\n', '\r\n  '))).to.deep.equal(whole)
    })

    for (const type of ['pkcs8', 'sec1'] as const)
      it(`may have an encrypted key (${type})`, () => {
        const key = createPrivateKey(leaf.key).export({
          type,
          format: 'pem',
          cipher: 'aes-128-cbc',
          passphrase: 'right',
        })
        expect(readKeyStore(key + leaf.cert, 'right')).to.deep.equal(leaf)
        expect(() => readKeyStore(key + leaf.cert)).to.throw('password is wrong or missing')
      })

    it('are refused if they are cut off, empty, or in DER', () => {
      expect(() => readTrustStore(whole.cert.slice(0, -50))).to.throw('cut off')
      expect(() => readTrustStore('')).to.throw('empty')
      expect(() => readTrustStore(new X509Certificate(leaf.cert).raw)).to.throw('neither PEM nor PKCS#12')
    })
  })

  describe('of openssl', () => {
    needs('openssl', 'version', /^OpenSSL [3-9]/)
    const exported = (flags: string, password = '') =>
      run('openssl', `pkcs12 -export -inkey key -in cert -certfile ca -passout pass:${password} ${flags}`)
    const UNPROTECTED = '-nomac -keypbe NONE -certpbe NONE'

    for (const flags of [
      '',
      '-legacy -descert -nomaciter',
      '-macalg sha512 -keypbe aes-128-cbc -certpbe des-ede3-cbc',
      '-nomac',
    ])
      it(`pkcs12 -export ${flags}`, () => {
        for (const password of ['changeit', '', 'süß鍵🔑'.repeat(20)]) {
          const store = exported(flags, password)
          expect(readKeyStore(store, password)).to.deep.equal(whole)
          expect(() => readKeyStore(store, 'wrong')).to.throw(flags === '-nomac' ? 'BAD_OPTIONS' : 'password is wrong')
        }
      })

    it('are refused with RC2, and the command in the message converts them', () => {
      for (const flags of ['-legacy -certpbe PBE-SHA1-RC2-128', '-legacy']) {
        exported(`${flags} -out OLD`, 'changeit')
        const command = 'pkcs12 -legacy -in OLD -out NEW.pem'
        expect(() => readKeyStore(exported(flags, 'changeit'), 'changeit')).to.throw(`openssl ${command}`)
        const converted = run(
          'openssl',
          `${command.replace('NEW.pem', '-')} -passin pass:changeit -passout pass:changeit`,
        )
        expect(readKeyStore(converted, 'changeit')).to.deep.equal(whole)
      }
    })

    describe('with PBMAC1', () => {
      const HMACS = { sha1: 7, sha256: 9, sha512: 11 }
      const integer = (value: number) => der(0x02, Buffer.of(value >> 8, value & 0xff))

      /** OpenSSL writes this MAC only from 3.4 on. */
      function sealed(password: string, keyBytes: number | undefined, prf: keyof typeof HMACS, hash = prf): Buffer {
        const [version, safe] = new Der(exported('-nomac', password))
        const salt = Buffer.from('some salt')
        const hmac = (name: typeof prf) => sequence(oid(`1.2.840.113549.2.${HMACS[name]}`), der(0x05))
        const optional = [
          ...(keyBytes === undefined ? [] : [integer(keyBytes)]),
          ...(prf === 'sha1' ? [] : [hmac(prf)]),
        ]
        const derivation = sequence(oid('1.2.840.113549.1.5.12'), sequence(der(0x04, salt), integer(300), ...optional))
        const key = pbkdf2Sync(password, salt, 300, keyBytes ?? 32, prf)
        const mac = createHmac(hash, key).update(safe!.at(1).at(0).octets).digest()
        const algorithm = sequence(oid('1.2.840.113549.1.5.14'), sequence(derivation, hmac(hash)))
        const macData = sequence(sequence(algorithm, der(0x04, mac)), der(0x04, Buffer.from('unused')), integer(0))
        return sequence(version!.bytes, safe!.bytes, macData)
      }

      it('are read with any pair of hashes, and only with their password', () => {
        for (const password of ['changeit', '', 'süß鍵🔑'])
          for (const store of [sealed(password, 32, 'sha256'), sealed(password, 64, 'sha1', 'sha512')]) {
            expect(readKeyStore(store, password)).to.deep.equal(whole)
            expect(() => readKeyStore(store, 'wrong')).to.throw('password is wrong')
          }
      })

      it('are refused with another MAC, and with a key that is short or has no length', () => {
        const store = sealed('', 32, 'sha256')
        store[store.lastIndexOf('unused') - 3]! ^= 1
        expect(() => readKeyStore(store)).to.throw('or it is damaged')
        for (const keyBytes of [undefined, 1, 19, 129])
          expect(() => readKeyStore(sealed('', keyBytes, 'sha256'))).to.throw('20 to 128 bytes')
      })
    })

    it('trust all certificates of a store without a key, and none in the chain of a key', () => {
      expect(readTrustStore(exported('-nokeys'))).to.deep.equal([leaf.cert, authority.cert])
      expect(() => readTrustStore(exported(''))).to.throw('no certificate to trust')
    })

    it('name an algorithm that is not supported', () => {
      expect(() => readKeyStore(exported('-keypbe camellia-128-cbc'))).to.throw(
        /algorithm 1\.2\.392\S+ is not supported/,
      )
    })

    it('R5: cause no other error than BAD_OPTIONS, whichever byte is damaged', () => {
      const store = exported(UNPROTECTED)
      expect(readKeyStore(store)).to.deep.equal(whole)
      for (const [at, byte] of store.entries())
        try {
          readKeyStore(Buffer.from(store).fill(byte ^ 0x21, at, at + 1))
        } catch (error) {
          if (!hasCode(error, 'BAD_OPTIONS')) throw error
        }
    })
  })

  describe('of Java', () => {
    needs('javac', '--version', /^javac/)
    const keytool = (line: string) => {
      run('keytool', `-J${QUICK_JVM.join(' -J')} ${line} -keystore store -storepass changeit -noprompt`)
      return readFileSync(join(cwd, 'store'))
    }

    for (const flags of ['', '-J-Dkeystore.pkcs12.certProtectionAlgorithm=PBEWithSHA1AndDESede'])
      it(`keytool ${flags}${flags ? ' @long' : ''}`, () => {
        expect(readTrustStore(keytool(`${flags} -importcert -alias ca -file ca`), 'changeit')).to.deep.equal([
          authority.cert,
        ])
        const both = keytool(`${flags} -genkeypair -alias own -keyalg RSA -keysize 2048 -dname CN=own`)
        const { cert } = readKeyStore(both, 'changeit')
        expect(new X509Certificate(cert).subject).to.equal('CN=own')
        expect(readTrustStore(both, 'changeit')).to.deep.equal([authority.cert])
      })

    it('RC2 is refused with the command that converts it @long', () => {
      const store = keytool('-J-Dkeystore.pkcs12.legacy -importcert -file ca')
      const command = '-importkeystore -srckeystore OLD -destkeystore NEW.p12'
      expect(() => readTrustStore(store, 'changeit')).to.throw(`keytool ${command}`)
      writeFileSync(join(cwd, 'OLD'), store)
      run('keytool', `${command} -srcstorepass changeit -deststorepass changeit`)
      expect(readTrustStore(readFileSync(join(cwd, 'NEW.p12')), 'changeit')).to.deep.equal([authority.cert])
    })

    it('JKS is refused with the command that converts it', () => {
      const store = keytool('-importcert -file ca -storetype JKS')
      expect(() => readTrustStore(store, 'changeit')).to.throw(/JKS.*keytool -importkeystore/)
    })

    it('have the subjects that X500Principal gives', () => {
      const attribute = (id: string, text: string, tag = 0x0c) => sequence(oid(id), der(tag, Buffer.from(text)))
      const CN = '2.5.4.3'
      const ids = [3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 42, 46].map(last => `2.5.4.${last}`)
      ids.push('0.9.2342.19200300.100.1.1', '0.9.2342.19200300.100.1.25', '1.2.840.113549.1.9.1', '1.3.6.1.4.1.311.60')
      const texts = ['a,O=b', '#+<>;"\\/*@', '  a b  ', '   ', '\ra\nb\r', 'a\0b', 'a\\00b', 'Jörg 鍵🔑', '']
      const names = [
        ids.map(id => der(0x31, attribute(id, 'DE'))),
        [0x12, 0x13, 0x14, 0x16].map(tag => der(0x31, attribute(CN, '12', tag))),
        [der(0x31, attribute(CN, 'a'), attribute('2.5.4.11', 'b')), der(0x31, attribute('2.5.4.10', 'c'))],
        ...texts.map(text => [der(0x31, attribute(CN, text))]),
      ].map(parts => sequence(...parts))
      const program = `class Names { public static void main(String[] names) throws Exception {
        for (String name : names) System.out.println(java.util.Base64.getEncoder().encodeToString(
          new javax.security.auth.x500.X500Principal(java.util.Base64.getDecoder().decode(name))
            .getName().getBytes("UTF-8"))); } }`
      writeFileSync(join(cwd, 'Names.java'), program)
      const output = run('java', [...QUICK_JVM, 'Names.java', ...names.map(name => name.toString('base64'))].join(' '))
      const expected = String(output)
        .trim()
        .split('\n')
        .map(line => Buffer.from(line, 'base64').toString())
      expect(names.map(subject => subjectOf(new X509Certificate(authority.issue({ subject }).cert).raw))).to.deep.equal(
        expected,
      )
    })
  })
})
