/* daemon_fields.h: the options that all daemons share, for command_lines.h. */
#ifndef DSDN_TESTS_DAEMON_FIELDS_H
#define DSDN_TESTS_DAEMON_FIELDS_H

#include "tests/support/command_lines.h"

#define PEER_FIELDS(host, prefix)                                                                            \
    PLAIN("join DSDN_JOIN", host.peering.join), PLAIN("peers " prefix "_PEERS", host.peering.listen),        \
        PLAIN("address " prefix "_ADDRESS", host.peering.address),                                           \
        PLAIN("mdns DSDN_MDNS", host.peering.mdns),                                                          \
        PLAIN("port-mapping DSDN_PORT_MAPPING", host.peering.port_mapping),                                  \
        PARSED("history " prefix "_HISTORY"),                                                                \
        RANGE("serve-mbit " prefix "_SERVE_MBIT", host.peering.serve_mbit, 1, 1000000),                      \
        PARSED("relay-mbit " prefix "_RELAY_MBIT"),                                                          \
        RANGE("strangers " prefix "_STRANGERS", host.peering.strangers_kib, 1, 1000000)

#define DA_FIELDS(host)                                                                                      \
    PLAIN("da DSDN_DA", host.da), PLAIN("token-file DSDN_TOKEN_FILE", host.token_file),                      \
        RANGE("poll", host.poll_ms, 10, 600000), PARSED("trusted-header"),                                   \
        PLAIN("trusted-state", host.trusted), PLAIN("history-from DSDN_HISTORY_FROM", host.history_from)

#define LOG_FIELDS(host)                                                                                     \
    PLAIN("feed", host.feed), PLAIN("log-format", host.log_format), PLAIN("verbose -v", host.verbose),       \
        PLAIN("quiet -q", host.quiet)

#define HTTPS_FIELDS(host)                                                                                   \
    PLAIN("tls-cert DSDN_TLS_CERT", host.tls_cert), PLAIN("tls-key DSDN_TLS_KEY", host.tls_key)

#endif
