import { Controller, Get } from '@nestjs/common'
import { HealthCheck, HealthCheckService } from '@nestjs/terminus'
import { VivariumHealthIndicator } from 'vivarium/nestjs'

@Controller()
export class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly vivarium: VivariumHealthIndicator,
  ) {}

  @Get('readyz')
  @HealthCheck()
  ready() {
    return this.health.check([() => this.vivarium.isReady('vivarium', { stayReadyWithoutQuorum: true })])
  }

  @Get('livez')
  @HealthCheck()
  live() {
    return this.health.check([() => this.vivarium.isLive('vivarium')])
  }
}
