/* io.c: reading and writing files and the standard streams. */
#include "products/compute/wasi/adapter/system.h"

enum { LINE_MAX = 1024 }; /* of the log */

static uint32_t stdin_offset;
static char line[LINE_MAX];
static uint32_t line_len;

void stdin_init(uint32_t input_offset)
{
    stdin_offset = input_offset;
}

uint32_t bytes_to_read(const struct descriptor *d)
{
    if (d->kind == STDIN) return input_size() - stdin_offset;
    return d->node && d->node->type == TYPE_FILE && d->position < d->node->size ? d->node->size - (uint32_t)d->position : 0;
}

/* ---- standard error ---- */

static void emit_line(uint32_t len)
{
    log_line(DSDN_WASI_STDERR_LEVEL, line, len);
    line_len -= len;
    memmove(line, line + len, line_len);
}

void stderr_flush(void)
{
    if (line_len) emit_line(line_len);
}

static bool continues_character(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Splits a full line so that the UTF-8 character that `next` belongs to stays whole. */
static void split_line(uint8_t next)
{
    uint32_t len = LINE_MAX;
    while (continues_character(next) && len > LINE_MAX - 3) next = (uint8_t)line[--len];
    emit_line(len);
}

static void stderr_write(const uint8_t *bytes, uint32_t len)
{
    for (uint32_t i = 0; i < len; i++) {
        if (bytes[i] == '\n') {
            emit_line(line_len);
            continue;
        }
        if (line_len == LINE_MAX) split_line(bytes[i]);
        line[line_len++] = (char)bytes[i];
    }
}

/* ---- one buffer ---- */

static uint32_t read_buffer(const struct descriptor *d, uint8_t *to, uint64_t position, uint32_t len)
{
    if (d->node) return content_read(d->node, to, position, len);
    len = input_read(to, stdin_offset, len);
    stdin_offset += len;
    return len;
}

static enum wasi_errno write_buffer(const struct descriptor *d, const uint8_t *from, uint64_t position, uint32_t len)
{
    if (d->node) return content_write(d->node, from, position, len);
    if (d->kind == STDERR)
        stderr_write(from, len);
    else if (output_write(from, len))
        fail(DSDN_WASI_ABORT_OUTPUT); /* a program that ignored an error here would succeed with part of its output */
    return OK;
}

/* ---- system calls ---- */

/* Reads or writes at *offset, or without it at the descriptor's position. */
static enum wasi_errno transfer(uint32_t fd, bool writes, uint32_t address, uint32_t cnt, const uint64_t *offset, uint32_t result)
{
    struct descriptor *d = descriptor_get(fd);
    if (!d || !(d->rights & (writes ? RIGHT_WRITE : RIGHT_READ))) return EBADF;
    if (offset && !d->node) return ESPIPE;
    if (offset && *offset > INT64_MAX) return EINVAL;
    const struct wasi_iovec *vectors = guest_memory(address, (uint64_t)cnt * sizeof *vectors);
    uint64_t position = offset ? *offset : writes && d->node && d->flags & FD_APPEND ? d->node->size : d->position;
    uint32_t total = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t len = vectors[i].len;
        if (!len) continue;
        uint8_t *buffer = guest_memory(vectors[i].address, len);
        if (len > INT32_MAX - total) break;
        enum wasi_errno error = writes ? write_buffer(d, buffer, position + total, len) : OK;
        if (error && !total) return error;
        if (error) break;
        total += writes ? len : read_buffer(d, buffer, position + total, len);
    }
    if (!offset) d->position = position + total;
    GUEST(uint32_t, result) = total;
    return OK;
}

SYSCALL(fd_read)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint32_t result)
{
    return transfer(fd, false, vectors, cnt, NULL, result);
}

SYSCALL(fd_write)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint32_t result)
{
    return transfer(fd, true, vectors, cnt, NULL, result);
}

SYSCALL(fd_pread)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint64_t offset, uint32_t result)
{
    return transfer(fd, false, vectors, cnt, &offset, result);
}

SYSCALL(fd_pwrite)(uint32_t fd, uint32_t vectors, uint32_t cnt, uint64_t offset, uint32_t result)
{
    return transfer(fd, true, vectors, cnt, &offset, result);
}
