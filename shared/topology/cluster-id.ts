// The identity of a broker or a cluster, which stays when its name changes.

/** As in RabbitMQ, it is a global parameter. Definitions leave it out, as all that begin with `internal`. */
export const clusterIdParameter = 'internal_cluster_id'
