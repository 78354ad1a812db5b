/* api_proof.c: the proof of the newest outage (recovery.h), as a file. */
#include "products/network/coordinator/api.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static ssize_t read_on(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const int *fd = r->state;
    ssize_t len = pread(*fd, out, cap, (off_t)at);
    return len > 0 ? len : len ? DSDN_STREAM_BREAK : DSDN_STREAM_END;
}

static void on_gone(struct dsdn_request *r)
{
    int *fd = r->state;
    close(*fd);
    free(fd);
}

void api_fallback_proof(void *self, struct dsdn_request *r)
{
    const struct api *a = api_of(self);
    char path[4200], named[4300];
    struct stat st;
    int *fd = malloc(sizeof *fd);
    *path = 0;
    bool known = recovery_file(&a->c->recovery, path, sizeof path);
    if (fd) *fd = known ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (!fd || *fd < 0 || fstat(*fd, &st) != 0) {
        if (fd && *fd >= 0) close(*fd);
        free(fd);
        if (known)
            api_refuse(r, API_UNAVAILABLE, "the file with the proof cannot be read");
        else /* the cause can name local paths */
            api_refuse(r, API_OUTAGE_UNKNOWN,
                       a->c->recovery.trouble.code ? "the last attempt failed; see the coordinator's log"
                                                   : NULL);
        return;
    }
    r->state = fd;
    r->gone = on_gone;
    snprintf(named, sizeof named, "attachment; filename=\"%s\"", strrchr(path, '/') + 1);
    dsdn_answer_header(r, "Content-Disposition", named);
    dsdn_answer_stream(r, 200, "application/octet-stream", (uint64_t)st.st_size, read_on);
}
