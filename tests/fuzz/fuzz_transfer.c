/*
 * tests/fuzz/fuzz_transfer.c - the input as an archive to import, a sender's answer and a receiver's index. Nothing
 * appears beside the volume.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "container/sys.h"
#include "transfer/transfer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_job(int (*run)(const struct transfer_job *, struct pk_err *), struct pk_bytes input)
{
	char top[] = "/dev/shm/fuzz-transfer-XXXXXX";
	struct transfer_report report = { 0 };
	struct pk_arena a = { 0 };
	int ends[2], home = open(".", O_PATH);

	PK_ASSERT(mkdtemp(top) != NULL &&
		  socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
	struct transfer_job job = { .volume = arena_printf(&a, "%s/volume", top),
				    .scratch = arena_printf(&a, "%s/scratch", top),
				    .in = memfd_create("input", 0),
				    .out = ends[0],
				    .tenant_bytes_max = 1 << 20,
				    .last = true,
				    .report = &report };

	PK_ASSERT(mkdir(job.volume, 0755) == 0 && sys_send(job.in, input) &&
		  lseek(job.in, 0, SEEK_SET) == 0);
	PK_ASSERT(sys_write(arena_printf(&a, "%s/file", job.volume), pk_bytes_str("data"), 0644,
			    NULL) == 0);
	PK_ASSERT(run(&job, &report.err) == 0 || report.err.text[0] != 0);
	sys_remove(job.volume);
	sys_remove(job.scratch);
	PK_ASSERT(fchdir(home) == 0 && rmdir(top) == 0);
	close(home);
	close(job.in);
	close(ends[0]);
	close(ends[1]);
	pk_arena_release(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	try_job(transfer_import, pk_bytes(data, size));
	try_job(transfer_receive, pk_bytes(data, size));
	try_job(transfer_send, pk_bytes(data, size));
	return 0;
}
