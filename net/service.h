/* service.h: what a program and its service manager tell each other: readiness and the watchdog
 * (sd_notify(3)), credentials (systemd.exec(5)).  Without a manager nothing happens. */
#ifndef DSDN_NET_SERVICE_H
#define DSDN_NET_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

/* dsdn_service_tell sends assignments, one a line: "READY=1", "STATUS=...", "STOPPING=1", "WATCHDOG=1". */
void dsdn_service_tell(const char *format, ...) __attribute__((format(printf, 1, 2)));

#define DSDN_SERVICE_EXTEND_MS 10000u

/* dsdn_service_starting keeps the manager from killing a long start, such as the replay of a large log.  Until
 * READY=1 is sent, a thread extends the timeout every `every_ms` in which the process used the processor.  A
 * start that hangs still times out. */
void dsdn_service_starting(uint32_t every_ms);

/* dsdn_service_watchdog_ms is how often WATCHDOG=1 is due; 0: nobody asks for it. */
uint64_t dsdn_service_watchdog_ms(void);

/* dsdn_service_credential: the manager keeps this file, for the service only.  Its mode says nothing then:
 * the permission is in an access control list. */
bool dsdn_service_credential(const char *path);

#endif
