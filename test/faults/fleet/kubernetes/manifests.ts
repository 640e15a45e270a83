/** Reads the fields of the example manifests that the stand-in acts on. */
import { readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import { exampleFile } from '../example.js'

type Labels = Readonly<Record<string, string>>

export interface Probe {
  httpGet: { path: string; port: string | number }
  periodSeconds?: number
  timeoutSeconds?: number
  failureThreshold?: number
}

export interface Container {
  command: string[]
  env: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[]
  ports: { name: string; containerPort: number }[]
  readinessProbe: Probe
  livenessProbe: Probe
  lifecycle?: { preStop?: { sleep: { seconds: number } }; stopSignal?: NodeJS.Signals }
  volumeMounts: { name: string; mountPath: string }[]
}

export interface PodSpec {
  terminationGracePeriodSeconds?: number
  securityContext: { runAsUser: number; runAsGroup: number; fsGroup?: number; fsGroupChangePolicy?: string }
  containers: [Container]
  volumes: { name: string; secret: { defaultMode?: number } }[]
}

export interface Workload {
  kind: 'StatefulSet' | 'Deployment'
  metadata: { name: string }
  spec: {
    replicas: number
    minReadySeconds?: number
    podManagementPolicy?: string
    updateStrategy?: { type: string }
    strategy?: { type: string; rollingUpdate: { maxSurge: number; maxUnavailable: number } }
    template: { metadata: { labels: Labels }; spec: PodSpec }
    volumeClaimTemplates?: { metadata: { name: string } }[]
  }
}

interface Service {
  kind: 'Service'
  metadata: { name: string }
  spec: { clusterIP?: string; publishNotReadyAddresses?: boolean; selector: Labels }
}

interface Budget {
  kind: 'PodDisruptionBudget'
  spec: { maxUnavailable: number; selector: { matchLabels: Labels } }
}

/** The workload of the file, and the objects of services.yaml that select its pods. */
export function readManifests(file: string) {
  const workload = documentsOf<Workload>(file)[0]!
  const others = documentsOf<Service | Budget>('services.yaml')
  const selects = (selector: Labels) =>
    Object.entries(selector).every(([key, value]) => workload.spec.template.metadata.labels[key] === value)
  return {
    workload,
    services: others.filter(each => each.kind === 'Service').filter(({ spec }) => selects(spec.selector)),
    budget: others
      .filter(each => each.kind === 'PodDisruptionBudget')
      .find(({ spec }) => selects(spec.selector.matchLabels)),
  }
}

/** Kubernetes reads YAML 1.1, in which 0440 is octal. */
function documentsOf<T>(file: string): T[] {
  return parseAllDocuments(readFileSync(exampleFile(file), 'utf8'), { version: '1.1' }).map(each => each.toJS())
}
