/** The dashboard, the alert rules and the tables of docs/operating/monitoring.md fit the metrics of the code. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { parse } from 'yaml'
import { catalog, OWN_LABELS } from '../../lib/host/metrics/catalog.ts'
import { Peer } from '../../lib/index.ts'
import { healthCodes } from '../../lib/model/health-causes.ts'
import { Queue } from '../../lib/recipes/index.ts'
import { root } from '../support/built.ts'
import { at, listOf } from '../support/peers/movable-peers.ts'
import { fixed, joining, type Options, Pods } from '../support/peers/pods.ts'
import { testFolder } from '../support/temporary-folders.ts'
import { anchorsOf } from './markdown.ts'

interface Rule {
  readonly alert: string
  readonly expr: string
  readonly annotations: { readonly runbook_url: string }
}

const textOf = (file: string) => readFileSync(join(root, 'docs', file), 'utf8')
const rules: Rule[] = parse(textOf('monitoring/alerts.yml')).groups[0].rules
const panels: { targets?: { expr: string }[] }[] = JSON.parse(textOf('monitoring/dashboard.json')).panels
const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr))
const expressions = [...queries, ...rules.map(({ expr }) => expr)]
const namesIn = (text: string) => [...new Set(text.match(/\b(?:vivarium|zk)_\w+/g))]
const SUFFIXES = { gauge: [''], counter: [''], summary: ['_sum', '_count'], histogram: ['_bucket', '_sum', '_count'] }
const series = Object.entries(catalog).flatMap(([name, [type]]) => SUFFIXES[type].map(suffix => name + suffix))

describe('the dashboard and the alert rules', () => {
  it('query only series and labels that exist', () => {
    expect(queries.length).to.be.above(30)
    expect(series).to.include.members(namesIn(expressions.join(' ')))
    const matched = expressions.flatMap(each => [...each.matchAll(/(\w+)(?:=~?|!~)"/g)].map(([, label]) => label))
    const grouped = expressions.flatMap(each =>
      [...each.matchAll(/by \(([^)]*)\)/g)].flatMap(([, all]) => all!.split(', ')),
    )
    expect([...OWN_LABELS, 'service', 'queue', 'schedule', 'job', 'namespace', 'instance']).to.include.members([
      ...new Set([...matched, ...grouped]),
    ])
  })

  it("show every metric of vivarium's own", () => {
    const asked = namesIn(`${expressions.join(' ')} ${textOf('monitoring/dashboard.json')}`)
    const isAsked = (name: string) => asked.some(each => each.startsWith(name))
    const unseen = Object.keys(catalog).filter(name => name.startsWith('vivarium_') && !isAsked(name))
    expect(unseen).to.deep.equal([])
  })

  it('link each alert to a section of the troubleshooting page', () => {
    const anchors = [...anchorsOf(textOf('troubleshooting.md'))].map(anchor => `docs/troubleshooting.md#${anchor}`)
    for (const { alert, annotations } of rules)
      for (const cause of healthCodes)
        expect(anchors, alert).to.include(annotations.runbook_url.replace('{{ $labels.cause }}', cause))
  })

  it('alert each cause of health() by one rule, but not a fleet that is meant to be small', () => {
    const matches = (expr: string, cause: string) =>
      [...expr.matchAll(/cause([=!])~?"([^"]*)"/g)].every(
        ([, is, all]) => all!.split('|').includes(cause) === (is === '='),
      )
    const ofCauses = rules.filter(({ expr }) => expr.includes('vivarium_health_cause'))
    for (const cause of healthCodes)
      expect(
        ofCauses.filter(({ expr }) => matches(expr, cause)),
        cause,
      ).to.have.length(cause === 'single-voter' ? 0 : 1)
  })

  it('are described in docs/operating/monitoring.md', () => {
    const page = textOf('operating/monitoring.md')
    expect([...series, ...Object.keys(catalog)]).to.include.members(namesIn(page))
    expect([...new Set(page.match(/Vivarium[A-Z]\w+/g))]).to.have.members(rules.map(({ alert }) => alert))
  })
})

describe('promtool', function () {
  this.timeout(120_000)
  const folder = testFolder()
  const promtool = (args: string[], input = ''): void => {
    const { status, stdout, stderr } = spawnSync('promtool', args, { input, encoding: 'utf8' })
    expect(status, stdout + stderr).to.equal(0)
  }
  const written = (name: string, content: object): string => {
    writeFileSync(join(folder, name), JSON.stringify(content))
    return join(folder, name)
  }
  const testRules = (tests: readonly object[]): void =>
    promtool(['test', 'rules', written('tests.yml', { rule_files: [join(root, 'docs/monitoring/alerts.yml')], tests })])

  before(function () {
    if (spawnSync('promtool', ['--version']).error !== undefined) {
      console.log("      skipped: promtool is not installed. Debian's package prometheus has it")
      this.skip()
    }
  })

  it('takes the exposition, with any name of an ensemble, a queue or a schedule', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: 0, ensemble: 'a"}\\\n# é' })
    const zk = await peer.client()
    await zk.delete('/none').catch(() => {})
    await new Queue(zk, '/a"}\\ é').put(Uint8Array.of(1))
    const state = { since: 1, cron: '@daily', next: { since: 1, due: 2 } }
    await zk.create('/b"}\\ é/state', Buffer.from(JSON.stringify(state)), { parents: true })
    expect(await peer.metrics({ format: 'prometheus' }))
      .to.include('{queue="/a')
      .and.include('{schedule="/b')
    for (const zookeeperPrefix of ['zk_', ''])
      promtool(
        ['check', 'metrics'],
        await peer.metrics({ format: 'prometheus', zookeeperPrefix, labels: { zone: 'a' } }),
      )
  })

  it("takes the rules and the dashboard's queries", () => {
    const recorded = queries.map((expr, at) => ({
      record: `query_${at}`,
      expr: expr.replaceAll('$__rate_interval', '1m'),
    }))
    const dashboard = written('queries.yml', { groups: [{ name: 'dashboard', rules: recorded }] })
    promtool(['check', 'rules', join(root, 'docs/monitoring/alerts.yml'), dashboard])
  })

  it('finds that each alert fires for its case, and for no healthy peer', () => {
    const slow = (name: string) => ({
      [`${name}_bucket{le="1"}`]: '0+0x60',
      [`${name}_bucket{le="2.5"}`]: '0+9x60',
      [`${name}_bucket{le="+Inf"}`]: '0+9x60',
    })
    const cause = (code: string) => ({ [`vivarium_health_cause{cause="${code}"}`]: '1x60' })
    const serving = (instance: string) => ({
      [`vivarium_info{instance="${instance}"}`]: '1x60',
      [`vivarium_serving{instance="${instance}"}`]: '1x60',
    })
    /** Two members report it, and the second replaces the first just before the evaluation. */
    const ofWork = (name: string, figure: number) => ({
      [`vivarium_${name}{instance="a", ${name.split('_')[0]}="/a"}`]: `${figure}x48 stale`,
      [`vivarium_${name}{instance="b", ${name.split('_')[0]}="/a"}`]: `_x49 ${figure}x10`,
    })
    const cases: Record<string, Record<string, string>> = {
      VivariumPeerDown: { up: '1 0x60', vivarium_info: '1 stale', ...serving('b') },
      VivariumNotServing: { vivarium_healthy: '0x60' },
      VivariumEnsembleDown: { vivarium_info: '1 stale', vivarium_serving: '1 stale' },
      VivariumQuorumAtRisk: { zk_synced_followers: '2x60', zk_quorum_size: '5x60' },
      VivariumSplit: cause('two-ensembles'),
      VivariumBroken: cause('disk-full'),
      VivariumDisturbed: cause('clock-set'),
      VivariumTroubled: cause('wrong-list'),
      VivariumFrequentElections: { vivarium_elections_total: '1+1x60' },
      VivariumFollowerLags: { vivarium_member_lag_transactions: '20000x60' },
      VivariumSlowDisk: slow('vivarium_log_sync_duration_seconds'),
      VivariumDiskFillsUp: { vivarium_disk_free_bytes: '1000-5x60', vivarium_disk_free_min_bytes: '100x60' },
      VivariumNearLimit: { 'vivarium_capacity_used_ratio{kind="heap"}': '0.7x60' },
      VivariumEventLoopLate: slow('vivarium_event_loop_delay_seconds'),
      VivariumLeaseLost: { 'vivarium_leases_lost_total{reason="deadline"}': '0x45 1x15' },
      VivariumSettingRefused: { 'vivarium_health_cause{cause="setting-refused"}': '1x60' },
      VivariumQueueBacklog: ofWork('queue_oldest_age_seconds', 601),
      VivariumQueueItemStuck: ofWork('queue_oldest_running_seconds', 1801),
      VivariumQueuePaused: ofWork('queue_paused_seconds', 3601),
      VivariumDeadLetters: ofWork('queue_dead_items', 1),
      VivariumScheduleFails: ofWork('schedule_consecutive_failures', 1),
      VivariumScheduleNotRunning: ofWork('schedule_overdue_seconds', 601),
      VivariumFewDescriptorsLeft: { zk_open_file_descriptor_count: '900x60', zk_max_file_descriptor_count: '1024x60' },
    }
    expect(Object.keys(cases)).to.have.members(rules.map(({ alert }) => alert))
    const quiet = [
      { up: '0x60', vivarium_healthy: '1x60', vivarium_elections_total: '1x60', vivarium_health_cause: '0x60' },
      { vivarium_elections_total: '1+1x60', 'zk_uptime{instance="b"}': '60000x60' },
      { vivarium_quorum_at_risk: '0x45 1x2 0x15' },
      {
        ...ofWork('queue_oldest_age_seconds', 599),
        ...ofWork('queue_oldest_running_seconds', 1799),
        ...ofWork('queue_dead_items', 0),
        ...ofWork('queue_paused_seconds', 3599),
      },
      // A rollout interrupts one run, and leaves the schedule without a process for a moment.
      { vivarium_schedule_consecutive_failures: '0x47 1x2', vivarium_schedule_processes: '1x47 0x2' },
      // OpenTelemetry reports a deleted schedule in this way.
      { vivarium_schedule_processes: 'NaN '.repeat(60).trim() },
      // With a store, two voters survive the crash of one.
      { vivarium_quorum_at_risk: '0x60', zk_synced_followers: '1x60', zk_quorum_size: '2x60' },
      ...[
        [0, 1],
        [2, 3],
        [3, 5],
      ].map(([followers, voters]) => ({ zk_synced_followers: `${followers}x60`, zk_quorum_size: `${voters}x60` })),
    ]
    const test = (input: Record<string, string>, firing: readonly string[]) => ({
      interval: '1m',
      input_series: Object.entries(input).map(([series, values]) => ({ series, values })),
      promql_expr_test: [
        {
          expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
          eval_time: '50m',
          exp_samples: firing.map(name => ({ labels: `{alertname="${name}"}`, value: 1 })),
        },
      ],
    })
    const tests = [
      ...Object.entries(cases).map(([alert, input]) => test(input, [alert])),
      ...quiet.map(input => test(input, [])),
      test({ 'vivarium_capacity_used_ratio{kind="backup"}': '0.55x60' }, ['VivariumNearLimit']),
      test({ 'vivarium_capacity_used_ratio{kind="memory"}': '0.7x60' }, []),
      test(ofWork('schedule_processes', 0), ['VivariumScheduleNotRunning']),
      test({ 'vivarium_queue_dead_items{instance="a"}': '1x60', 'vivarium_queue_dead_items{instance="b"}': '1x60' }, [
        'VivariumDeadLetters',
      ]),
      test(cause('two-ensembles'), ['VivariumSplit']),
      test(cause('repeated-elections'), ['VivariumDisturbed']),
      test({ zk_synced_followers: '1x60', zk_quorum_size: '2x60' }, ['VivariumQuorumAtRisk']),
      // A voter in a crash loop is back for one scrape in four.
      test({ vivarium_quorum_at_risk: '1 1 1 0 '.repeat(15).trim() }, ['VivariumQuorumAtRisk']),
    ]
    testRules(tests)
  })

  describe('with the metrics of ensembles (O8)', () => {
    /** The numbers of the pods whose scrapes fail, or that have left discovery, from minute 10 on. */
    type Strike = (pods: Pods) => Promise<number[]> | number[]
    const [RISK, DOWN, NOT_SERVING] = ['VivariumQuorumAtRisk', 'VivariumEnsembleDown', 'VivariumNotServing']
    const weighted = { 1: { address: at(1), weight: 3 }, 2: at(2), 3: at(3) }
    const some = (pods: Pods, role: string, count = 1) => pods.inRole(role).slice(0, count)
    const kill = (pods: Pods, numbers: number[]) => {
      pods.kill(...numbers)
      return numbers
    }
    const stop = async (pods: Pods, numbers: number[]) => {
      for (const number of numbers) await pods.of(pods.pod(number).opened!.close())
      return kill(pods, numbers)
    }
    const inMemory = joining({ dataDir: ':memory:' })
    const states: [string, number, Options, Strike, string[]][] = [
      ['all run', 3, fixed(), () => [], []],
      ['all run, with standbys', 5, joining(), () => [], []],
      ['a lone peer runs', 1, fixed(listOf(1)), () => [], []],
      ['one of five is down', 5, fixed(listOf(1, 2, 3, 4, 5)), pods => kill(pods, [1]), []],
      ['a standby has replaced a voter', 4, joining(), pods => kill(pods, some(pods, 'following')), []],
      ['five are scaled to three', 5, inMemory, pods => stop(pods, [1, 2]), []],
      ['one of three is down', 3, fixed(), pods => kill(pods, [1]), [RISK]],
      [
        'one of three is down, and the leader is not scraped',
        3,
        fixed(),
        pods => [...some(pods, 'leading'), ...kill(pods, some(pods, 'following'))],
        [RISK],
      ],
      ['two of five are down', 5, fixed(listOf(1, 2, 3, 4, 5)), pods => kill(pods, [1, 2]), [RISK]],
      ['two of three are left in memory', 3, inMemory, pods => stop(pods, [1]), [RISK]],
      ['one of three is left in memory', 3, inMemory, pods => stop(pods, [1, 2]), [RISK]],
      ['one voter has most of the weight', 3, fixed(weighted), () => [], [RISK]],
      [
        'the followers cannot reach each other',
        3,
        fixed(),
        pods => {
          const [one, other] = pods.inRole('following')
          pods.cut([one!], [other!])
          pods.kill(one!)
          pods.start(one!)
          return []
        },
        [RISK],
      ],
      ['two of three are down', 3, fixed(), pods => kill(pods, [1, 2]), [DOWN, NOT_SERVING]],
      ['all are down', 3, fixed(), pods => kill(pods, [1, 2, 3]), [DOWN]],
    ]

    async function scrape(pods: Pods, numbers: readonly number[]): Promise<Map<string, string>> {
      const texts = numbers.map(number => {
        const labels = { job: 'shop', instance: `pod-${number}` }
        return pods.pod(number).opened!.metrics({ format: 'prometheus', labels })
      })
      const lines = (await pods.of(Promise.all(texts))).join('').split('\n')
      const samples = lines.filter(line => /^(vivarium_(info|serving|healthy|quorum)|zk_(synced|quorum))/.test(line))
      return new Map(samples.map(line => line.split(/ (?=\S+$)/) as [string, string]))
    }

    for (const [state, size, options, strike, alerts] of states)
      it(`pages with [${alerts}] if ${state}`, async () => {
        const [pods, numbers] = [new Pods(), Array.from({ length: size }, (_, index) => index + 1)]
        await pods.run(numbers, options)
        await pods.pass(5000)
        const before = await scrape(pods, numbers)
        const gone = await strike(pods)
        await pods.pass(90_000)
        const after = await scrape(
          pods,
          numbers.filter(each => !gone.includes(each)),
        )
        pods.end()
        const values = (series: string) =>
          `${before.has(series) ? `${before.get(series)}x9` : '_x10'} ${after.has(series) ? `${after.get(series)}x20` : 'stale'}`
        const input_series = [...new Set([...before.keys(), ...after.keys()])].map(series => ({
          series,
          values: values(series),
        }))
        const expr = 'group by (alertname) (ALERTS{alertstate="firing", severity="critical"})'
        const exp_samples = alerts.map(name => ({ labels: `{alertname="${name}"}`, value: 1 }))
        testRules([{ interval: '1m', input_series, promql_expr_test: [{ expr, eval_time: '20m', exp_samples }] }])
      })
  })
})
