/* host.h: the interface between the WebAssembly module and sdks/node/browser/index.js.
 *
 * Every call blocks.  Sizes and offsets are doubles, which JavaScript handles without BigInt, and which are exact up to 2^53. */
#ifndef DSDN_AUDIT_BROWSER_HOST_H
#define DSDN_AUDIT_BROWSER_HOST_H

#include <stdbool.h>
#include <stddef.h>

#define IMPORT(name) __attribute__((import_module("host"), import_name(name)))
#define EXPORT(name) __attribute__((export_name(name)))

/* ---- files: a negative result is an errno value ---- */

enum { HOST_INPUT = 0 }; /* the handle of the bytes that the job came with */

IMPORT("open") int host_open(const char *path); /* for reading; -EISDIR for a folder */
IMPORT("create") int host_create(void);         /* a file without a name, which lasts until it is closed */
IMPORT("size") double host_size(int file);
IMPORT("read") int host_read(int file, void *bytes, size_t len, double offset); /* less than len only at the end */
IMPORT("write") int host_write(int file, const void *bytes, size_t len, double offset);
IMPORT("resize") int host_resize(int file, double size);
IMPORT("close") void host_close(int handle); /* of a file or a request */

/* ---- requests ---- */

enum host_news { HOST_NOTHING = 0, HOST_COMPLETE = -1, HOST_BROKEN = -2, HOST_TIMEOUT = -3, HOST_TLS = -4, HOST_HIDDEN = -5 };

IMPORT("isUrl") bool host_is_url(const char *url); /* http or https, without a user, a query or a fragment */
IMPORT("get") int host_get(const char *url, double from, bool fresh);
/* Returns the number of bytes of the body that it has stored, or an enum host_news.  A browser waits longer, unless wait_ms is 0. */
IMPORT("receive") int host_receive(int request, void *bytes, size_t cap, unsigned wait_ms);
/* "" if there is none.  ":status" is the status, and ":failure" says why the request has failed. */
IMPORT("header") void host_header(int request, const char *name, char *out, size_t cap);

/* ---- the rest ---- */

IMPORT("answer") void host_answer(int status, const char *text, size_t len); /* the exit status and the output of dsdn-replay */
IMPORT("note") void host_note(const char *text, size_t len);                 /* its standard error */
IMPORT("progress") void host_progress(double done, double total, double events, bool of_heights);
IMPORT("stopped") bool host_stopped(void);
IMPORT("random") void host_random(void *bytes, size_t len);
IMPORT("now") double host_now(void);   /* monotonic, in ms */
IMPORT("date") double host_date(void); /* ms since 1970 */
IMPORT("sleep") void host_sleep(unsigned ms);

/* Only verifier-threads.wasm has these two (threads.c).  The host makes another instance on the same memory, in a thread of its own.  There it
 * sets the stack pointer to `top`, and calls verifier_carry, which does not return. */
IMPORT("startCarrier") void host_start_carrier(void *top);
EXPORT("carry") void verifier_carry(void *top);

/* An instance audits one log.  Before that, it gets each option by its name in audit.c; both strings must stay.  False: there is no such. */
EXPORT("option") bool verifier_option(const char *name, const char *value);

/* Each of these calls host_answer once.  Hashes are in hex. */
EXPORT("log") void verifier_log(const char *source);
EXPORT("report") void verifier_report(const char *source);
EXPORT("proof") void verifier_proof(const char *name, const char *root);
EXPORT("file") void verifier_file(const char *name, const char *type, const char *object);

#endif
