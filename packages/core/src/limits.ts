/**
 * All limits of the protocol. `@herald/wire` rejects input that exceeds one, and the core keeps its
 * own data within them.
 */
export const limits = {
  /** Names and ids must fit a log line and a metric label. */
  nameBytesMax: 128,
  /** A DNS name is at most 253 characters; brackets and a port come on top. */
  addressBytesMax: 262,
  /** An encoded record fits a few TCP segments, so that a hop takes one write. */
  recordBytesMax: 4096,
  metadataEntriesMax: 32,
  metadataKeyBytesMax: 128,
  metadataValueBytesMax: 1024,
  /** One frame of a link. This limits the memory that a hostile or broken peer can make us use. */
  frameBytesMax: 65_536,
  /** The number of elections for which a member holds records. */
  electionsMax: 1024,
  /**
   * Elections in one digest page or one want. 256 × (128 bytes of name + 32 of version) fits a
   * frame.
   */
  electionsPerFrameMax: 256,
  /** Contacts in a refusal: enough to try elsewhere, small on the wire. */
  contactsPerFrameMax: 16,
  /**
   * Members whose states one member keeps. This is the largest fleet that Herald is designed for.
   */
  membersMax: 20_000,
  /**
   * Versions of a member's state in one generation. A higher one must be forged, and the member
   * answers it with a new generation.
   */
  stateVersionMax: 2 ** 48,
  /** The metadata of a member, keys and values together. Every other member stores a copy. */
  memberMetadataBytesMax: 2048,
  /** Incarnations of one version of a state. Beyond this, the member announces a new version. */
  incarnationMax: 2 ** 30 - 1,
  /**
   * Member tables are compared in this many buckets. With 10 000 members, that is 40 per bucket and
   * a kilobyte of hashes.
   */
  memberBuckets: 256,
  /** Full states in one frame. The next limit is for the short liveness entries. */
  memberStatesPerFrameMax: 256,
  livenessPerFrameMax: 2048,
  /**
   * The estimated bytes of the states in one frame, which take a fifteenth of a millisecond at 1
   * Gbit/s. A larger state is sent alone.
   */
  memberPageBytesMax: 8192,
  /** Members that a census names as lagging. This is enough to see which ones are slow. */
  censusBehindMax: 32,
  /** Members in one frame of a census with details: 128 × 350 bytes at the most. */
  censusEntriesPerFrameMax: 128,
  /** A census takes no longer than this. */
  censusMsMax: 10_000,
  /** Addresses that a member remembers in addition to those of known members. */
  addressesMax: 1024,
  /** Extra links between electors. The limit applies to outbound and inbound links separately. */
  electorLinksMax: 16,
  /**
   * Inbound streams that have not sent a greeting yet. This leaves room for a whole fleet that
   * starts at once.
   */
  greetingLinksMax: 256,
  /**
   * TCP connections from one address to a member. This is enough for 500 members behind one router
   * that all start at once with this seed, and for as many clients. Each connection costs a file
   * descriptor and, with TLS, some tens of kilobytes.
   */
  connectionsPerAddressMax: 1024,
  /**
   * TCP connections from all addresses together. More would use up the file descriptors that an
   * elector needs for etcd.
   */
  connectionsMax: 8192,
  /** The highest age that a record may claim: 30 days. */
  ageMsMax: 30 * 24 * 3_600_000,
  /**
   * Runs of a job that are kept and reported. Depending on the schedule, they cover an hour or most
   * of a month.
   */
  jobRunsMax: 20,
  /** Hops a record can claim; a tree over 20 000 members is far shallower. */
  hopsMax: 255,
  /** No lease lives longer than a day without a renewal. */
  validityMsMax: 86_400_000,
  /** Free text in a refusal. */
  detailBytesMax: 512,
} as const;
