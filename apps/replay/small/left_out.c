/* left_out.c: in place of the parts that the preset `replay` does not build.  Each says so when it is used. */
#include "adapters/celestia/reader_private.h"
#include "adapters/tickets/ticket.h"
#include "apps/replay/commands.h"
#include "products/audit/heights/network.h"
#include "products/audit/derive/fallback/witnesses.h"
#include "sinks/unicode/unicode.h"
#include "views/lists/records.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(misc-unused-parameters,readability-non-const-parameter)

static int left_out(const char *feature, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "%s was left out of this build; use the preset `release` or the package", feature);
}

int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return left_out("`serve`", error);
}

int exporter_run(const struct options *options, struct dsdn_error *error)
{
    return left_out("the server for --http", error);
}

/* ---- sources ---- */

bool peers_named(const char *name)
{
    return ticket_is_meant(name);
}

uint64_t peers_header_height(const char *name)
{
    return 0;
}

int peers_open(struct input *in, const struct audit_options *options, struct dsdn_error *error)
{
    return left_out("reading from peers", error);
}

int peers_source_open(const char *name, const struct audit_options *options, struct height_source **source,
                      const struct dsdn_genesis **genesis, struct dsdn_error *error)
{
    *source = NULL;
    return peers_open(NULL, options, error);
}

int witnesses_open(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    return left_out("reading from a quorum or an emergency store", error);
}

int head_socket_new(const struct dsdn_endpoint *endpoint, struct head_socket **socket, struct dsdn_error *error)
{
    *socket = NULL;
    return left_out("the subscription to new blocks", error);
}

void head_socket_free(struct head_socket *socket) {}

bool head_socket_run(struct head_socket *socket, uint64_t now_ms)
{
    return false;
}

/* ---- output ---- */

int database_open(struct database **database, const char *path, const char *name, const struct field *fields,
                  uint32_t field_cnt, struct dsdn_error *error)
{
    *database = NULL;
    return left_out("SQLite output", error);
}

int database_add(struct database *first, struct database **table, const char *name, const struct field *fields, uint32_t field_cnt,
                 struct dsdn_error *error)
{
    return database_open(table, NULL, name, fields, field_cnt, error);
}

int database_run(struct database *d, const char *sql, const char *text, struct dsdn_error *error)
{
    return left_out("SQLite output", error);
}

int database_row(struct database *d, const struct dsdn_text *text, const struct dsdn_cell *cells, struct dsdn_error *error)
{
    return left_out("SQLite output", error);
}

int database_close(struct database *d, int rc, struct dsdn_error *error)
{
    return rc;
}

/* Names are then compared as they are spelled. */
char *dsdn_name_form(const char *name, enum dsdn_name_form form)
{
    return NULL;
}

// NOLINTEND(misc-unused-parameters,readability-non-const-parameter)
