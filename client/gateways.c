#include "client/gateways.h"

#include "client/agent.h"
#include "log/array.h"
#include "log/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

enum { KEY_DIGITS = 64, FILE_MAX = 1 << 18 };

static bool has_place(const struct gateways *list, const char *place)
{
    for (size_t i = 0; i < list->cnt; i++)
        if (strcmp(list->places[i], place) == 0) return true;
    return false;
}

int client_gateways_add(struct gateways *list, const char *place, struct dsdn_error *error)
{
    if (!place || !*place || has_place(list, place)) return DSDN_OK;
    if (!ARRAY_ROOM(list->places, list->cnt, list->cap) || !(list->places[list->cnt] = strdup(place)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of gateways");
    list->cnt++;
    return DSDN_OK;
}

void client_gateways_free(struct gateways *list)
{
    while (list->cnt) free(list->places[--list->cnt]);
    free((void *)list->places);
    *list = (struct gateways){0};
}

int client_gateways_load(struct gateways *list, const char *home, const uint8_t space[32], struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], place[AGENT_PATH_LEN], key[KEY_DIGITS + 1], *text;
    int rc = client_path(home, GATEWAYS_FILE, path, error);
    if (rc || access(path, F_OK) != 0 || (rc = dsdn_lines_read(path, FILE_MAX, &text, error))) return rc;
    dsdn_hex_encode(space, 32, key);
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    for (struct dsdn_line line, word; !rc && dsdn_lines_next(&lines, &line);)
        if (dsdn_line_next_word(&line, &word) && dsdn_line_is(word, key) &&
            dsdn_line_copy(dsdn_line_trim(line), place, sizeof place))
            rc = client_gateways_add(list, place, error);
    free(text);
    return rc;
}

int client_gateways_record(const char *home, const uint8_t space[32], const char *place, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], key[KEY_DIGITS + 1];
    struct gateways known = {.cnt = 0};
    if (!dsdn_utf8_valid((const uint8_t *)place, strlen(place)) || strpbrk(place, "\r\n"))
        return DSDN_OK; /* it would spoil the file */
    int rc = client_gateways_load(&known, home, space, error);
    bool is_known = has_place(&known, place);
    client_gateways_free(&known);
    if (rc || is_known || (rc = client_path(home, GATEWAYS_FILE, path, error))) return rc;
    dsdn_hex_encode(space, 32, key);
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    /* An editor may have left the last line open. */
    if (fd < 0 || dprintf(fd, "\n%s %s\n", key, place) < 0 || fsync(fd) != 0)
        rc = dsdn_fail_errno(error, errno, "writing %s", path);
    if (fd >= 0) close(fd);
    return rc ? rc : dsdn_io_sync_dir(&dsdn_io_system, home, error);
}
