/** The fields of Kubernetes' objects that the test reads. The API server has filled in the defaults. */

export interface ApiObject {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly uid: string
    readonly resourceVersion: string
    readonly labels?: Readonly<Record<string, string>>
    readonly deletionTimestamp?: string
  }
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string | number }
  readonly periodSeconds: number
  readonly timeoutSeconds: number
  readonly failureThreshold: number
}

export interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
}

export interface Container {
  readonly name: string
  readonly image: string
  readonly command: readonly string[]
  readonly env: readonly Variable[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly readinessProbe: Probe
  readonly livenessProbe: Probe
  readonly startupProbe?: Probe
  readonly lifecycle?: { readonly preStop: { readonly sleep: { readonly seconds: number } } }
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}

export interface Volume {
  readonly name: string
  readonly secret?: {
    readonly secretName: string
    readonly defaultMode: number
    readonly items?: readonly { readonly key: string }[]
  }
  readonly persistentVolumeClaim?: { readonly claimName: string }
}

export interface PodObject extends ApiObject {
  readonly spec: {
    readonly serviceAccountName?: string
    readonly terminationGracePeriodSeconds: number
    readonly securityContext: {
      readonly runAsUser: number
      readonly runAsGroup: number
      readonly fsGroup?: number
      readonly fsGroupChangePolicy?: string
    }
    readonly containers: readonly [Container]
    readonly volumes: readonly Volume[]
  }
}

export interface Secret extends ApiObject {
  /** In base64. */
  readonly data?: Readonly<Record<string, string>>
}

export interface EndpointSlice extends ApiObject {
  readonly endpoints:
    | readonly { readonly addresses: readonly string[]; readonly conditions: { readonly ready: boolean } }[]
    | null
}

/** A StatefulSet or a Deployment. A count of 0 is left out. */
export interface Workload {
  readonly metadata: { readonly generation: number }
  readonly spec: { readonly replicas: number }
  readonly status: {
    readonly observedGeneration?: number
    readonly replicas?: number
    readonly updatedReplicas?: number
    readonly availableReplicas?: number
  }
}
