#include "mesosproto/resize.h"

#include "mesosproto/resources.h"
#include "mesosproto/secret_files.h"

#define RESIZE_MAGIC "\xffpaddock resize 1\n"

const char *const resize_names[RESIZE_NAMES] = { "cpus", "mem" };

bool resize_message_read(struct pk_bytes data, struct resize_message *out)
{
	struct secret_message head;

	if (!secret_message_read(data, RESIZE_MAGIC, &head))
		return false;
	uint32_t step = pk_rd_le32(&head.rest);

	if (step > RESIZE_DONE)
		return false;
	*out = (struct resize_message){ .step = step, .tag = head.tag, .task_id = head.task_id };
	for (size_t k = 0; k < RESIZE_NAMES; k++) {
		uint64_t milli = pk_rd_le64(&head.rest);

		if (milli == 0 || milli > (uint64_t)RESOURCE_SCALAR_MAX * 1000)
			return false;
		out->milli[k] = (int64_t)milli;
	}
	return secret_message_next(&head, &out->error) && head.rest.in.len == 0;
}

void resize_message_write(const struct resize_message *m, struct pk_buf *out)
{
	secret_message_begin(out, RESIZE_MAGIC, m->tag, m->task_id);
	pk_buf_add_le32(out, m->step);
	for (size_t k = 0; k < RESIZE_NAMES; k++)
		pk_buf_add_le64(out, (uint64_t)m->milli[k]);
	secret_message_add(out, m->error);
}
