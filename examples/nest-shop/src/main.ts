// Start it with `npm install --install-links && npm run build && npm start`. VIVARIUM_JOIN makes it one of a fleet.
import { NestFactory } from '@nestjs/core'
import { AppModule } from './app.module.js'

async function bootstrap() {
  const app = await NestFactory.create(AppModule)
  app.enableShutdownHooks()
  await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? '127.0.0.1')
}

void bootstrap()
