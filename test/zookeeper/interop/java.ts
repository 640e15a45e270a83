/** How these tests run Debian's packages for Java. */

export const SHORT_LIVED_JVM = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']

/** The manifest of zookeeper.jar lacks these parts of Netty, which TLS needs. */
export const ZOOKEEPER_JARS = ['zookeeper', 'netty-codec', 'netty-resolver', 'netty-transport-native-unix-common'].map(
  name => `/usr/share/java/${name}.jar`,
)
