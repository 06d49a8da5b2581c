# A restarted replica resumes its stored id only once all members have answered.
s/all\["bert"\]\.self\(\)/joinery_stored_id_of(all["bert"])/
# After a restore, next_incarnation adds its random argument, here 2, to the lease's successor.
s/tablet\.incarnation == 201/tablet.incarnation == 201 + 2/
