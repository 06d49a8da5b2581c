# A restarted replica resumes its stored id only once all members have answered.
s/all\["bert"\]\.self\(\)/joinery_stored_id_of(all["bert"])/
# After a restore, next_incarnation adds its random argument, here 2, to the lease's successor.
s/tablet\.incarnation == 201/tablet.incarnation == 201 + 2/
# The consumer's options whose behaviour is the default, and the older form of a start at the group.
s/, \.idle_follows_inputs = true, \.watermark_needs_two_records = true//
s/\.starts_at_group = true/.starts_at = extras::topic_start::group/
